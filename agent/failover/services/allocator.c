#include "agent/failover/services/allocator.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/wait.h"
#include "agent/failover/services/writes.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <sys/prctl.h>

enum {
        ROUND_GAP_MS = 50,      /* between two rounds, however often Services change */
        EVENTS_PER_ROUND = 20,  /* so that thousands of refused Services do not delay an allocation */
        POD_CHECK_MS = 5000,    /* between two questions to the agent */
        POD_CHECKS_TO_WARN = 3, /* a pod that is just starting is no reason for an event */
};

struct allocator {
        struct kube_identity who; /* all strings are borrowed from the input */
        const char *node, *socket;
        struct pool pool;
        struct kube *kube;
        struct services services;
        bool cordoned, has_proxy;
        bool dirty;                /* something has changed since the last round began */
        int64_t round_us, pods_us; /* the earliest time for the next round; the next check for pods */
        int64_t retry_us, end_us;  /* a round is due even without a change (0: no); when to exit */
        char *published;           /* the last table */
        char logged[sizeof((struct error){ 0 }).message];
};

static void allocator_done(struct allocator *a) {
        kube_free(a->kube);
        services_done(&a->services);
        free(a->published);
}

static int64_t in_ms(unsigned ms) {
        return monotonic_us() + (int64_t)ms * 1000;
}

static void log_once(struct allocator *a, const struct error *e) {
        if (strcmp(a->logged, e->message) != 0)
                clean_line(stderr, "%s", e->message);
        memcpy(a->logged, e->message, sizeof a->logged);
}

/* ---- one round ---- */

static int publish(struct allocator *a, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct service_table table;

        plan_table(&a->pool, &a->services, &table);
        table.cordoned = a->cordoned;
        table.proxy = a->has_proxy ? TABLE_PROXY_INSTALLED : TABLE_PROXY_ABSENT;
        if (!(text = table_render(&table)))
                return error_memory(e);
        if (a->published && !strcmp(a->published, text))
                return 0;
        if (puts(text) < 0 || fflush(stdout) != 0)
                return error_errno(e, -EPIPE, NULL, "failed to pass the addresses to the supervisor");
        free(a->published);
        a->published = TAKE_PTR(text);
        return 0;
}

/* Handles the result of a write for one Service, which never stops the work for the others. The watch
 * delivers a Service that has changed or disappeared. */
static void note_result(struct allocator *a, int r, const struct error *e) {
        if (r >= 0 || r == -EBUSY || r == -ENOENT)
                return;
        log_once(a, e);
        a->retry_us = in_ms(ALLOCATOR_RETRY_MS);
}

static struct refusal refusal_to_report(const struct service *s) {
        if (s->refusal.kind)
                return s->refusal;
        if (s->without_pod < POD_CHECKS_TO_WARN)
                return s->not_shared;
        return (struct refusal){ REFUSAL_NO_POD, s->assigned[vrrp_ip_none(&s->assigned[0])] };
}

/* Begins with the newest Service, because a user is probably waiting for it. */
static void report_refusals(struct allocator *a) {
        unsigned left = EVENTS_PER_ROUND;

        for (size_t i = a->services.n; i-- > 0 && left > 0;) {
                struct service *s = &a->services.v[i];
                const struct refusal refusal = refusal_to_report(s);
                struct error e;
                int r = 0;

                if (refusal.kind && !refusal_equal(&refusal, &s->reported)) {
                        r = write_refusal(a->kube, a->node, s, &refusal, &e);
                        note_result(a, r, &e);
                        left = r == -EAGAIN ? 0 : left - 1;
                }
                if (r != -EAGAIN) /* a rejected event, as in a namespace that is being deleted, is dropped */
                        s->reported = refusal;
        }
        if (left == 0)
                a->retry_us = in_ms(ALLOCATOR_RETRY_MS);
}

static int run_round(struct allocator *a, struct error *e) {
        int r = write_claims(a->kube, a->node, &a->pool, &a->services, e);

        a->dirty = r == -EBUSY;
        a->retry_us = 0;
        if (r < 0 || (r = publish(a, e)) < 0)
                return r == -EBUSY ? 0 : r;
        for (size_t i = 0; i < a->services.n; i++)
                if (a->services.v[i].needs_status)
                        note_result(a, write_status(a->kube, a->node, &a->services.v[i], e), e);
        report_refusals(a);
        return 0;
}

/* ---- pods on the masters ---- */

static bool missing_pod(const json_t *report, const struct service *s) {
        const json_t *address;
        size_t i;

        json_array_foreach(json_at(report, "services", "addresses"), i, address) {
                struct vrrp_ip ip;

                if (vrrp_ip_parse(json_text(address, "address"), &ip) == 0 &&
                    vrrp_ip_equal(&ip, &s->assigned[family_index(&ip)]) &&
                    !strcmp(json_text(address, "reason"), refusal_word(REFUSAL_NO_POD)))
                        return true;
        }
        return false;
}

/* Only the agents know which masters have a ready pod. */
static void check_pods(struct allocator *a) {
        CLEANUP(jread_decref) json_t *report = NULL;
        struct error e;

        a->pods_us = in_ms(POD_CHECK_MS);
        for (size_t i = 0; i < a->services.n; i++) {
                struct service *s = &a->services.v[i];
                unsigned before = s->without_pod;

                if (s->health_port && !report && agent_status(a->socket, &report, &e) < 0)
                        return;
                s->without_pod = s->health_port && missing_pod(report, s) ? before + 1 : 0;
                a->dirty |= (before >= POD_CHECKS_TO_WARN) != (s->without_pod >= POD_CHECKS_TO_WARN);
        }
}

/* ---- the watches ---- */

static int on_service(void *userdata, const json_t *object, bool deleted) {
        struct allocator *a = userdata;
        int r = services_update(&a->services, object, deleted);

        a->dirty |= r > 0;
        return r < 0 ? r : 0;
}

static int on_node(void *userdata, const json_t *object, bool deleted) {
        bool cordoned = !deleted && json_flag(json_object_get(object, "spec"), "unschedulable");
        struct allocator *a = userdata;

        a->dirty |= cordoned != a->cordoned;
        a->cordoned = cordoned;
        return 0;
}

/* Calico's eBPF mode keeps the DaemonSet, with a node selector that matches nothing. */
static int on_proxy(void *userdata, const json_t *object, bool deleted) {
        const json_t *status = json_object_get(object, "status");
        const bool unused =
                json_int(status, "observedGeneration") > 0 && json_int(status, "desiredNumberScheduled") == 0;
        const bool has_proxy = !deleted && !unused;
        struct allocator *a = userdata;

        a->dirty |= has_proxy != a->has_proxy;
        a->has_proxy = has_proxy;
        return 0;
}

static int64_t next_round_us(const struct allocator *a) {
        return a->dirty ? a->round_us : a->retry_us ? a->retry_us : INT64_MAX;
}

/* Lists the objects and follows their changes, until a request fails or it is time to exit. */
static int follow(struct allocator *a, struct error *e) {
        const struct kube_ref services = { .api_version = "v1", .kind = "Service" };
        const struct kube_ref node = { .api_version = "v1", .kind = "Node", .name = a->node };
        const struct kube_ref proxy = { "apps/v1", "DaemonSet", "kube-system", "kube-proxy" };
        CLEANUP(kube_watch_freep) struct kube_watch *w = NULL;
        int r;

        services_done(&a->services);
        a->services.listing = true;
        a->cordoned = a->has_proxy = false;
        a->dirty = true;
        if ((r = kube_watch_new(&a->who, a, &w, e)) < 0 ||
            (r = kube_watch_add(w, &services, on_service, e)) < 0 ||
            (r = kube_watch_add(w, &node, on_node, e)) < 0 ||
            (r = kube_watch_add(w, &proxy, on_proxy, e)) < 0)
                return r;
        a->services.listing = false;
        while (r >= 0 && monotonic_us() < a->end_us) {
                int64_t wait_us =
                        (next_round_us(a) < a->pods_us ? next_round_us(a) : a->pods_us) - monotonic_us();

                r = kube_watch_run(w, wait_us > 0 ? (unsigned)(wait_us / 1000 + 1) : 0, e);
                if (monotonic_us() >= a->pods_us)
                        check_pods(a);
                if (r >= 0 && monotonic_us() >= next_round_us(a)) {
                        r = run_round(a, e);
                        a->round_us = in_ms(ROUND_GAP_MS);
                }
        }
        return r;
}

/* ---- the process ---- */

static int drop_privileges(struct error *e) {
        const struct passwd *user = getpwnam(ALLOCATOR_USER);
        uid_t uid = user ? user->pw_uid : 0;
        gid_t gid = user ? user->pw_gid : 0;

        if (uid == 0)
                return error_set(e, EXIT_FAILED,
                                 "the user " ALLOCATOR_USER
                                 " does not exist. Run `systemd-sysusers` to create it");
        if (initgroups(ALLOCATOR_USER, gid) < 0 || setgid(gid) < 0 || setuid(uid) < 0 ||
            prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) < 0 || prctl(PR_SET_PDEATHSIG, (long)SIGKILL) < 0)
                return error_errno(e, -errno, NULL, "failed to switch to the user " ALLOCATOR_USER);
        return 0;
}

static bool read_input(json_t *input, struct allocator *a) {
        const char *pool;
        int class_only;

        if (json_unpack(input, "{s:s, s:s, s:s, s:s, s:s, s:s, s:b}", "server", &a->who.server, "ca",
                        &a->who.ca_pem, "token", &a->who.token, "node", &a->node, "socket", &a->socket,
                        "pool", &pool, "classOnly", &class_only) < 0)
                return false;
        a->services.class_only = class_only;
        return !pool_add(&a->pool, pool);
}

static bool needs_supervisor(int r) {
        return r == -EACCES || r == -EPERM || r == -ENOENT || r == -EPIPE;
}

int allocator_run(struct error *e) {
        CLEANUP(allocator_done) struct allocator a = { .end_us = in_ms(ALLOCATOR_RUN_S * 1000) };
        CLEANUP(jread_decref) json_t *input = NULL;
        int r = drop_privileges(e);

        if (r < 0)
                return r;
        input = isatty(STDIN_FILENO) ? NULL : json_loadf(stdin, 0, NULL);
        if (!read_input(input, &a))
                return error_set(
                        e, EXIT_INPUT,
                        "the input is not from `triarch services run`. Use triarch-services.service");
        if ((r = kube_new(&a.who, &a.kube, e)) < 0)
                return r;
        kube_limits(a.kube, ALLOCATOR_CALL_MS, 0);
        while (monotonic_us() < a.end_us && (r = follow(&a, e)) < 0) {
                if (needs_supervisor(r))
                        return r;
                log_once(&a, e);
                wait_pause(ALLOCATOR_RETRY_MS);
        }
        return 0;
}
