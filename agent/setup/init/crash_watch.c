#include "agent/setup/init/crash_watch.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/runtime/pod_reason.h"

enum { FIRST_CHECK_S = 3, KUBELET_LOG_S = 600, SECOND_US = 1000000 };
enum { STABLE_S = 10, CONFIRM_LIMIT_US = 60 * SECOND_US, CONFIRM_PAUSE_MS = 250 };
constexpr double CHECK_S = 1;
constexpr double CONFIRM_S = 2;

static const char *const pod_names[CRASH_PODS] = { "etcd", "kube-apiserver", "kube-controller-manager",
                                                   "kube-scheduler" };

struct crash_watch crash_watch_begin(const struct phase_ctx *ctx) {
        return (struct crash_watch){ .ctx = ctx, .waiting = wait_begin(0, 0), .next_s = FIRST_CHECK_S };
}

void crash_watch_await(struct crash_watch *w, const char *name, bool awaited) {
        for (size_t i = 0; i < CRASH_PODS; i++)
                if (!strcmp(name, pod_names[i]) && awaited != (w->awaited_us[i] != 0))
                        w->awaited_us[i] = awaited ? (int64_t)time(NULL) * SECOND_US : 0;
}

/* Without a restart, the kubelet's back-off of up to five minutes would outlast the next wait. */
#define RETRY "Fix the cause, run `systemctl restart kubelet`, then run the command again. "

const char *crash_watch_remedy(const struct phase_ctx *ctx) {
        return ctx->join ? RETRY "To join with other settings, run `triarch join --undo` first"
                         : RETRY "To start over with another configuration, run `triarch reset` first";
}

static int check_kubelet(struct crash_watch *w, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char state[32], line[LOG_TAIL_SIZE];
        unsigned counter;
        bool failed;

        if (unit_bus_open(&b, NULL) < 0 || unit_failures(b, UNIT_KUBELET, &counter, NULL) < 0 ||
            unit_state(b, UNIT_KUBELET, state, NULL) < 0)
                return 0;
        failed = !strcmp(state, "failed"); /* systemd no longer restarts it */
        if (!failed && !crash_loop_kubelet(&w->kubelet, counter, wait_seconds(&w->waiting)))
                return 0;
        log_tail_of_kubelet(time(NULL) - KUBELET_LOG_S, line);
        return error_set(e, EXIT_FAILED, "%s%s%s. See `journalctl -u kubelet`. %s",
                         failed ? "the kubelet is not running" : "the kubelet keeps exiting",
                         *line ? ": " : "", line, w->remedy ?: crash_watch_remedy(w->ctx));
}

static int fail_pod(const struct crash_watch *w, const char *name, const struct cri_exited *last,
                    struct error *e) {
        time_t since = (time_t)(last->created_us / SECOND_US) - 1;
        char line[LOG_TAIL_SIZE];

        log_tail_of_pod("", name, since, line);
        if (!*line) /* the runtime failed to start the program */
                pod_reason_find(name, since, line);
        return error_set(e, EXIT_FAILED,
                         "%s keeps exiting with status %d%s%s. See its log in /var/log/pods. %s", name,
                         last->status, *line ? ": " : "", line, w->remedy ?: crash_watch_remedy(w->ctx));
}

/* Samples the pods that are not awaited yet too, so that their first exits are known when they are. */
static int check_pods(struct crash_watch *w, struct error *e) {
        const struct config *c = w->ctx->config;
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct error unused;
        int r;

        if (w->ctx->worker || !c->cri_socket)
                return 0;
        r = cri_new(c->cri_socket, &cri, &unused);

        for (size_t i = 0; i < CRASH_PODS && r >= 0; i++) {
                struct cri_exited last;

                r = cri_container_exited(cri, pod_names[i], c->node_name, &last, &unused);
                if (r > 0 && crash_loop_pod(&w->pods[i], &last, w->awaited_us[i] ?: INT64_MAX))
                        return fail_pod(w, pod_names[i], &last, e);
        }
        return 0;
}

int crash_watch_check(struct crash_watch *w, struct error *e) {
        int r;

        if (is_offline_root(w->ctx->root) || wait_seconds(&w->waiting) < w->next_s)
                return 0;
        if ((r = check_kubelet(w, e)) < 0 || (r = check_pods(w, e)) < 0)
                progress_clear();
        w->next_s = wait_seconds(&w->waiting) + CHECK_S;
        return r;
}

int crash_watch_confirm_kubelet(struct crash_watch *w, struct error *e) {
        struct waiting waiting = wait_begin(CONFIRM_LIMIT_US, CONFIRM_PAUSE_MS);
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool exited = false;
        uint64_t since_us;
        char state[32];
        int r;

        if (is_offline_root(w->ctx->root) || unit_bus_open(&b, NULL) < 0)
                return 0;
        do {
                if (unit_state(b, UNIT_KUBELET, state, NULL) < 0 || !strcmp(state, "inactive") ||
                    !strcmp(state, "not-found") || unit_active_since(b, UNIT_KUBELET, &since_us, NULL) < 0)
                        return 0;
                if (strcmp(state, "active") != 0)
                        exited = true;
                else if (time(NULL) - (time_t)(since_us / SECOND_US) >= STABLE_S ||
                         (!exited && wait_seconds(&waiting) >= CONFIRM_S))
                        return 0;
                if ((r = check_kubelet(w, e)) < 0)
                        return r;
        } while (wait_more(&waiting));
        return 0;
}
