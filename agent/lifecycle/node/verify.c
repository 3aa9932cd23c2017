/* The restart of the kubelet, and the check that the node is healthy afterwards. */
#include "agent/base/clients/unit.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/runtime/log_tail.h"

enum { RESTART_S = 90, PAUSE_MS = 1000, RENEWAL = 64 };
/* A kubelet renews its Lease every 10 seconds. */
enum { SILENT_S = 40 };

/* The kubelet package may have installed a new unit file. */
int sync_restart_kubelet(const struct sync *s, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if (is_offline_root(s->root))
                return 0;
        if ((r = unit_bus_open(&b, e)) < 0 || (r = unit_daemon_reload(b, e)) < 0)
                return r;
        if (!s->runtime_failed && unit_is_stopped(UNIT_KUBELET))
                return 0;
        return unit_restart(b, UNIT_KUBELET, RESTART_S, e);
}

struct verification {
        struct unit_bus *bus;          /* NULL under a root */
        unsigned failures;             /* of the unit, after the restart */
        char version[KUBELET_VERSION]; /* of the installed kubelet, or "" */
        char renewal[RENEWAL];         /* the last renewTime; "": none was read yet */
        struct waiting alive;          /* until the last renewal is too old */
};

static void verification_done(struct verification *v) {
        unit_bus_free(v->bus);
}

/* The unit's state shows an exit at once, and its counter only when systemd restarts it. */
static bool has_exited(const struct verification *v) {
        unsigned failures;
        char state[32];

        return v->bus && unit_state(v->bus, UNIT_KUBELET, state, NULL) == 0 &&
               unit_failures(v->bus, UNIT_KUBELET, &failures, NULL) == 0 &&
               (failures > v->failures || strcmp(state, "active") != 0);
}

/* The Node stays Ready for almost a minute after its kubelet has stopped, so only a renewal of the Lease
 * shows that the new kubelet reaches the API server. */
static int read_lease(struct sync *s, struct verification *v, struct error *e) {
        const struct kube_ref ref = { "coordination.k8s.io/v1", "Lease", "kube-node-lease", s->name };
        CLEANUP(jread_decref) json_t *lease = NULL;
        int r = kube_get(s->kube, &ref, &lease, e);
        char now[RENEWAL];

        if (r < 0)
                return r;
        snprintf(now, sizeof now, "%s", json_text(json_object_get(lease, "spec"), "renewTime"));
        if (*v->renewal && strcmp(now, v->renewal) != 0)
                v->alive = wait_begin(SILENT_S * UINT64_C(1000000), 0);
        memcpy(v->renewal, now, sizeof now);
        return 0;
}

static bool is_healthy(struct sync *s, struct verification *v, struct error *e) {
        if (read_lease(s, v, e) < 0 || sync_read_node(s, e) < 0)
                return false;
        if (wait_is_over(&v->alive))
                error_set(e, EXIT_FAILED, "the kubelet does not renew its Lease");
        else if (!s->node.ready)
                error_set(e, EXIT_FAILED, "the Node is not Ready");
        else if (*v->version && strcmp(s->node.kubelet, v->version) != 0)
                error_set(e, EXIT_FAILED, "kubelet %s is installed, but the Node reports %s", v->version,
                          s->node.kubelet);
        else
                return true;
        return false;
}

static int begin(struct sync *s, struct verification *v, struct error *e) {
        int r = sync_connect(s, e);

        v->alive = wait_begin(0, 0);
        if (r < 0 || is_offline_root(s->root))
                return r;
        if ((r = unit_bus_open(&v->bus, e)) < 0 ||
            (r = unit_failures(v->bus, UNIT_KUBELET, &v->failures, e)) < 0)
                return r;
        (void)read_lease(s, v, e); /* early, so that the new kubelet's first renewal counts */
        if (s->journal.undo.changes & NODE_CHANGE_VERSION)
                package_installed(v->version);
        return 0;
}

int sync_verify(struct sync *s, time_t began, struct error *e) {
        const uint64_t settle_us = (uint64_t)s->desired.settle_s * 1000000;
        struct waiting limit = wait_begin((uint64_t)s->desired.timeout_s * 1000000, 0),
                       settle = wait_begin(settle_us, 0);
        CLEANUP(verification_done) struct verification v = { 0 };
        char text[NODE_WHY];
        int r = begin(s, &v, e);

        for (; r == 0; wait_pause(PAUSE_MS)) {
                bool healthy = is_healthy(s, &v, e);

                if (has_exited(&v)) {
                        if (unit_is_stopped(UNIT_KUBELET))
                                return error_set(e, EXIT_FAILED,
                                                 UNIT_KUBELET " was stopped during the change");
                        wait_pause(PAUSE_MS); /* for the journal */
                        log_tail_of_kubelet(began, text);
                        return error_set(e, EXIT_FAILED, "the kubelet exited%s%s", *text ? ": " : "", text);
                }
                if (healthy && wait_is_over(&settle))
                        return 0;
                if (healthy)
                        continue;
                settle = wait_begin(settle_us, 0);
                if (wait_is_over(&limit))
                        return error_set(e, EXIT_FAILED, "not healthy after %lld s: %s",
                                         (long long)s->desired.timeout_s, sync_why(e, text));
        }
        return r;
}
