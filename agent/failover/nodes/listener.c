#include "agent/failover/nodes/listener.h"
#include "agent/base/clients/kube_follow.h"
#include "agent/base/common/clean.h"
#include "agent/base/config/settings.h"
#include "agent/failover/nodes/account.h"
#include "agent/failover/nodes/release.h"
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>

enum {
        IDLE_MS = 1000,
        /* The lost node may have held the VIP, and the first notice follows two seconds later. */
        KEEPALIVE_S = 2,
        RETRY_MS = 300,
        RETRY_MAX_MS = 30000,
        LOGGED_FAILURE = 15, /* after about a minute; a restart of the API server is shorter */
};

struct loss_listener {
        pthread_t thread;
        atomic_bool stop;
        char kubeconfig[PATH_MAX], server[CONFIG_URL_SIZE];
        struct kube_follow follow;
        struct loss_notice notice;
        struct waiting life; /* of the notice */
        char serial[LOSS_ID_SIZE];
        bool has_baseline; /* this connection has delivered the Lease before */
        struct release release;
        int logged_error;
};

static int on_lease(void *userdata, const json_t *lease, bool deleted) {
        CLEANUP(loss_notice_done) struct loss_notice notice = { 0 };
        const char *serial = loss_notice_read(deleted ? NULL : lease, &notice);
        struct loss_listener *l = userdata;

        /* The first notice may be of any age, so it must not break an application's connection. A master will
         * repeat it. */
        if (!l->has_baseline)
                loss_notice_drop_dead(&notice);
        l->has_baseline = true;
        if (!strncmp(serial, l->serial, sizeof l->serial - 1))
                return 0;
        snprintf(l->serial, sizeof l->serial, "%s", serial);
        loss_notice_done(&l->notice);
        l->notice = notice;
        notice = (struct loss_notice){ 0 };
        l->life = wait_begin(LOSS_NOTICE_LIFE_MS * UINT64_C(1000), 0);
        return 0;
}

static bool has_work(const struct loss_listener *l) {
        return l->notice.silent.n + l->notice.dead.n + l->notice.n_api_servers > 0 && !wait_is_over(&l->life);
}

static void receive(struct loss_listener *l) {
        struct error e;

        if (kube_follow_run(&l->follow, has_work(l) ? RELEASE_STEP_MS : IDLE_MS, &e) == 0)
                return;
        l->has_baseline = false;
        if (l->follow.failures == LOGGED_FAILURE)
                clean_line(stdout, "cannot reset the connections to lost nodes until this watch works: %s",
                           e.message);
}

static void release_connections(struct loss_listener *l) {
        const int r = release_step(&l->release, &l->notice);

        if (r > 0)
                clean_line(stdout, "reset %d open connection%s to a lost node", r, r == 1 ? "" : "s");
        if (r >= 0 || r == l->logged_error)
                return;
        l->logged_error = r;
        clean_line(stdout,
                   "failed to delete the conntrack entries of a lost node: %s. Check that the kernel has the "
                   "module nf_conntrack_netlink",
                   strerror(-r));
}

static void *run(void *userdata) {
        struct loss_listener *l = userdata;

        while (!atomic_load(&l->stop)) {
                receive(l);
                if (has_work(l))
                        release_connections(l);
                else
                        release_done(&l->release);
                fflush(stdout);
        }
        return NULL;
}

int loss_listener_start(const char *kubeconfig, const char *local_server, struct loss_listener **ret,
                        struct error *e) {
        CLEANUP(freep) struct loss_listener *l = calloc(1, sizeof *l);
        int r;

        if (!l)
                return error_memory(e);
        snprintf(l->kubeconfig, sizeof l->kubeconfig, "%s", kubeconfig);
        snprintf(l->server, sizeof l->server, "%s", local_server ? local_server : "");
        l->follow = (struct kube_follow){ .kubeconfig = l->kubeconfig,
                                          .preferred = local_server ? l->server : NULL,
                                          .ref = &loss_notice_ref,
                                          .fn = on_lease,
                                          .userdata = l,
                                          .keepalive_s = KEEPALIVE_S,
                                          .retry_ms = RETRY_MS,
                                          .retry_max_ms = RETRY_MAX_MS };
        if ((r = pthread_create(&l->thread, NULL, run, l)) != 0)
                return error_errno(e, -r, NULL, "failed to start a thread");
        *ret = TAKE_PTR(l);
        return 0;
}

void loss_listener_free(struct loss_listener *l) {
        if (!l)
                return;
        atomic_store(&l->stop, true);
        pthread_join(l->thread, NULL);
        kube_follow_done(&l->follow);
        loss_notice_done(&l->notice);
        release_done(&l->release);
        free(l);
}
