#include "agent/lifecycle/recheck/service.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/phases.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/recheck/exchange.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/state/generation/record.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

enum { FIRST_US = 5000000, EXCHANGE_US = 15000000, CHECK_US = 60000000, ANSWER_US = 1000000, BACKLOG = 4 };

/* A connection is the request, and its end is the answer. */
static const struct sockaddr_un address = { AF_UNIX, "/run/triarch-watch/recheck.sock" };

struct recheck {
        pthread_t thread;
        int listener, stop; /* the first may be -1 */
        pthread_mutex_t mutex;
        struct recheck_cluster cluster; /* under the mutex */
        /* Only the thread uses the rest. */
        struct config *config; /* a master's last valid one */
        struct findings_exchange exchange;
        bool in_rollout;               /* in the last round */
        int64_t check_us, exchange_us; /* when each is due */
};

static int left_ms(int64_t deadline_us) {
        const int64_t left_us = deadline_us - monotonic_us();

        return left_us > 0 ? (int)(left_us / 1000 + 1) : 0;
}

/* ---- one round ---- */

/* While init, join, reset or recover runs, the machine is incomplete. */
static bool is_being_set_up(void) {
        CLEANUP(closep) int fd = open("/run/triarch.lock", O_RDONLY | O_CLOEXEC);

        return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;
}

static int check_node(struct phase_ctx *ctx, void *userdata, struct error *e) {
        struct recheck *r = userdata;
        struct recheck_cluster cluster;

        (void)e;
        pthread_mutex_lock(&r->mutex);
        cluster = (struct recheck_cluster){ r->cluster.in_rollout, json_deep_copy(r->cluster.current),
                                            r->exchange.scheduling };
        pthread_mutex_unlock(&r->mutex);
        cluster.in_rollout |= !ctx->worker && checkpoint_exists(""); /* etcd may not have answered yet */
        r->in_rollout = cluster.in_rollout;
        findings_exchange_begin(&r->exchange, ctx->config);
        recheck_run(ctx, &cluster, &r->exchange.own);
        findings_exchange_stamp(&r->exchange);
        json_decref(cluster.current);
        return 0;
}

static int check_master(struct recheck *r, struct error *e) {
        struct config *c = NULL;
        int k = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e);

        if (k < 0) {
                if (r->config)
                        recheck_invalid_config(r->config->node_name, e, &r->exchange.own);
                return k;
        }
        config_free(r->config);
        r->config = c;
        if (!c->cluster)
                return 0;
        (void)config_resolve(c, e); /* the agent reports a missing address or interface */
        return check_node(&(struct phase_ctx){ .config = c, .root = "" }, r, e);
}

static void check(struct recheck *r, bool last_round) {
        const int64_t began_us = monotonic_us();
        struct error e = { 0 };
        int k;

        if (is_being_set_up()) {
                findings_exchange_stamp(&r->exchange); /* the pause is not a fault */
                return;
        }
        k = r->exchange.worker ? node_with_context("", check_node, r, &e) : check_master(r, &e);
        if (k == 0)
                r->check_us = began_us + CHECK_US;
        findings_exchange_store(&r->exchange);
        /* Only now, so that a slow API server does not hold back the other findings. */
        if (k < 0 || last_round)
                return;
        findings_exchange_check_api(&r->exchange, r->config, r->in_rollout);
        findings_exchange_store(&r->exchange);
}

static void *run(void *arg) {
        struct recheck *r = arg;

        for (bool stops = false; !stops;) {
                struct pollfd fds[] = { { r->stop, POLLIN, 0 }, { r->listener, POLLIN, 0 } };
                int client;

                (void)poll(fds, ARRAY_SIZE(fds), left_ms(r->exchange_us));
                stops = fds[0].revents;
                client = fds[1].revents ? accept4(r->listener, NULL, NULL, SOCK_CLOEXEC) : -1;
                if (client >= 0 || stops || left_ms(r->check_us) == 0)
                        check(r, stops);
                closep(&client);
                findings_exchange_publish(&r->exchange, r->config);
                if (left_ms(r->exchange_us) > 0)
                        continue;
                findings_exchange_collect(&r->exchange, r->config);
                r->exchange_us = monotonic_us() + EXCHANGE_US;
        }
        return NULL;
}

/* ---- start and stop ---- */

/* Returns -1 on failure: `status` then shows the result of the last round. */
static int listen_for_requests(void) {
        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

        if (fd < 0)
                return -1;
        (void)unlink(address.sun_path);
        if (bind(fd, (const struct sockaddr *)&address, sizeof address) < 0 ||
            chmod(address.sun_path, 0600) < 0 || listen(fd, BACKLOG) < 0) {
                close(fd);
                return -1;
        }
        return fd;
}

static void destroy(struct recheck *r) {
        closep(&r->listener);
        closep(&r->stop);
        json_decref(r->cluster.current);
        findings_exchange_done(&r->exchange);
        config_free(r->config);
        free(r);
}

int recheck_start(enum recheck_role role, struct recheck **ret, struct error *e) {
        struct recheck *r = malloc(sizeof *r);
        int k;

        if (!r)
                return error_memory(e);
        *r = (struct recheck){ .listener = role == RECHECK_MASTER ? listen_for_requests() : -1,
                               .mutex = PTHREAD_MUTEX_INITIALIZER,
                               .exchange.worker = role == RECHECK_WORKER,
                               .exchange_us = monotonic_us() + FIRST_US };
        r->stop = eventfd(0, EFD_CLOEXEC);
        k = r->stop < 0 ? errno : pthread_create(&r->thread, NULL, run, r);
        if (k != 0) {
                destroy(r);
                return error_errno(e, -k, NULL, "failed to start the repeated checks");
        }
        *ret = r;
        return 0;
}

void recheck_stop(struct recheck *r) {
        enum { STOP_S = 10 };

        if (!r)
                return;
        (void)eventfd_write(r->stop, 1);
        /* A thread that hangs keeps its memory until the process exits. */
        if (pthread_timedjoin_np(r->thread, NULL, &(struct timespec){ .tv_sec = time(NULL) + STOP_S }) == 0)
                destroy(r);
}

void recheck_set_record(struct recheck *r, const struct record *rec) {
        pthread_mutex_lock(&r->mutex);
        json_decref(r->cluster.current);
        r->cluster = (struct recheck_cluster){ .in_rollout = record_desired(rec) != NULL,
                                               .current = json_deep_copy(rec->current_gen) };
        pthread_mutex_unlock(&r->mutex);
}

/* ---- a command's request ---- */

struct recheck_request recheck_request(void) {
        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        const bool sent = fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof address) == 0;

        return (struct recheck_request){ fd, sent ? monotonic_us() + ANSWER_US : 0 };
}

void recheck_await(struct recheck_request *q) {
        (void)poll(&(struct pollfd){ q->fd, POLLIN, 0 }, 1, left_ms(q->deadline_us));
        closep(&q->fd);
}
