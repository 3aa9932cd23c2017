#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/maintenance/restart.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/machine/runtime/cri_pods.h"
#include "agent/setup/pods/control.h"
#include <assert.h>
#include <errno.h>

struct restarting {
        const struct config *config;
        const struct plan *plan;
        unsigned parts;
        enum plan_direction way;
        uint64_t until_us;
        struct cri *cri;
        unsigned leases; /* the components whose release has failed so far */
};

/* ---- the manifests ---- */

static enum control_pod pod_of(enum plan_part p) {
        static const enum control_pod pods[PLAN_PARTS] = {
                [PLAN_ETCD] = POD_ETCD,
                [PLAN_APISERVER] = POD_APISERVER,
                [PLAN_CONTROLLER_MANAGER] = POD_CONTROLLER_MANAGER,
                [PLAN_SCHEDULER] = POD_SCHEDULER,
        };

        assert(p >= PLAN_ETCD && p <= PLAN_SCHEDULER);
        return pods[p];
}

static int show_all(struct error *e) {
        int r = 0, k;

        for (enum control_pod p = 0; p < CONTROL_PODS; p++)
                if ((k = control_pod_show("", p, e)) < 0)
                        r = k;
        return r;
}

void pod_restart_resume(void) {
        struct error unused;

        (void)show_all(&unused);
}

/* Hides a manifest, and gives it the other content if the pod is one of the parts. A manifest that is
 * missing, a link or not root's is changed in place. */
static int hide(const struct restarting *x, enum plan_part p, struct error *e) {
        const struct plan_file *file = &x->plan->parts[p].files[0];
        CLEANUP(freep) char *guarded = NULL;
        mode_t mode = 0;
        int r;

        if (!(x->parts & PACE_PART(p)))
                return control_pod_hide_existing(pod_of(p), e);
        if (!file->text[x->way] || !control_pod_is_replaceable(pod_of(p), &mode))
                return plan_put_files(x->plan, p, x->way, e);
        guarded = plan_guarded_text(file, x->way);
        disk_reserve_draw("");
        if ((r = plan_keep_drifted(x->plan, file, x->way, e)) < 0)
                return r;
        return control_pod_hide_as(pod_of(p), mode, guarded ?: file->text[x->way], e);
}

/* ---- the handover ---- */

#define ELECTED_PODS (PACE_PART(PLAN_CONTROLLER_MANAGER) | PACE_PART(PLAN_SCHEDULER))

static struct handover handover_of(const struct config *c) {
        return (struct handover){ .config = c, .limit_us = HANDOVER_STEP_US, .restarts = true };
}

/* etcd must stop before the probe expires, and the API server before it. So each of the two steps gets half
 * of the spare time, or a failing handover would make each attempt too late. */
static struct handover handover_before(const struct restarting *x) {
        const uint64_t needed_us = facts_now_us() + (CONTROL_API_DRAIN_S + 1) * UINT64_C(1000000);
        const uint64_t spare_us = x->until_us > needed_us ? x->until_us - needed_us : 0;
        struct handover h = handover_of(x->config);

        if (x->parts & PACE_PART(PLAN_ETCD) && spare_us / 2 < h.limit_us)
                h.limit_us = spare_us / 2;
        return h;
}

static unsigned components_of(unsigned pods) {
        return (pods & PACE_PART(PLAN_CONTROLLER_MANAGER) ? 1U << COMPONENT_CONTROLLER_MANAGER : 0) |
               (pods & PACE_PART(PLAN_SCHEDULER) ? 1U << COMPONENT_SCHEDULER : 0);
}

/* Hands over the roles of the parts, while the local API server still runs. */
static int hand_over(struct restarting *x, struct error *e) {
        const struct handover h = handover_before(x);
        int r;

        if (x->parts & PACE_PART(PLAN_ETCD))
                handover_etcd(&h);
        for (enum plan_part p = PLAN_CONTROLLER_MANAGER; p <= PLAN_SCHEDULER; p++)
                if (x->parts & PACE_PART(p) && (r = hide(x, p, e)) < 0)
                        return r;
        x->leases = handover_leases(&h, components_of(x->parts));
        return 0;
}

/* ---- the sequence ---- */

static int overwrite(const struct restarting *x, unsigned parts, struct error *e) {
        int r = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER && r == 0; p++)
                if (parts & PACE_PART(p))
                        r = plan_put_files(x->plan, p, x->way, e);
        return r;
}

static int hide_etcd(const struct restarting *x, struct error *e) {
        if (facts_now_us() >= x->until_us) /* a slow runtime; rule 6 */
                return error_file(e, -EAGAIN, NULL, "the health probe expired before etcd could be stopped");
        return hide(x, PLAN_ETCD, e);
}

/* Waiting only saves time, so a container that does not exit is not an error. */
static void await_exits(const struct restarting *x, unsigned pods) {
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (pods & PACE_PART(p))
                        (void)control_pod_await(x->cri, x->config->node_name, pod_of(p), CONTAINER_DOWN);
}

/* Returns true if the pod's container is down, but the kubelet does not terminate the pod. */
static bool is_kept(const struct restarting *x, enum control_pod p) {
        enum { LIMIT_US = 10000000, EVERY_MS = 100 };
        const struct waiting w = wait_begin(LIMIT_US, EVERY_MS);
        const char *node = x->config->node_name;
        struct error unused;

        do {
                if (control_pod_state(x->cri, node, p) != CONTAINER_DOWN ||
                    cri_pod_has_sandbox(x->cri, control_pod_name(p), node, &unused) <= 0)
                        return false;
        } while (wait_more(&w));
        return true;
}

/* A kubelet ignores a manifest's removal until it has reached an API server (control.h, 2), and the old pod
 * blocks its successor. If the kubelet needs that very pod to reach the API, it would wait forever. A
 * restarted kubelet does not know the old pods, so it neither waits for them nor stops them. Returns
 * true if the kubelet was stuck. */
static bool restart_stuck_kubelet(const struct restarting *x, unsigned pods) {
        enum { RESTART_S = 90, GRACE_S = 10 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char state[32];

        if (!(pods & PACE_PART(PLAN_APISERVER) && is_kept(x, POD_APISERVER)) &&
            !(pods & PACE_PART(PLAN_ETCD) && is_kept(x, POD_ETCD)))
                return false;
        if (unit_bus_open(&b, NULL) < 0 || unit_state(b, UNIT_KUBELET, state, NULL) < 0 ||
            strcmp(state, "active") != 0) /* rule 13 */
                return true;
        progress_print("restarting the kubelet, because it does not replace the static pods");
        if (unit_restart(b, UNIT_KUBELET, RESTART_S, NULL) < 0)
                return true;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (pods & PACE_PART(p))
                        control_pod_stop(x->cri, x->config->node_name, pod_of(p), GRACE_S);
        return true;
}

/* etcd is last, because a stopping API server removes its endpoint from the `kubernetes` Service there. */
static int stop(const struct restarting *x, unsigned pods, struct error *e) {
        bool was_stuck;
        int r;

        if (pods & PACE_PART(PLAN_APISERVER)) {
                if ((r = hide(x, PLAN_APISERVER, e)) < 0)
                        return r;
                control_pod_stop(x->cri, x->config->node_name, POD_APISERVER, CONTROL_API_DRAIN_S);
        }
        if (pods & PACE_PART(PLAN_ETCD)) {
                if ((r = hide_etcd(x, e)) < 0)
                        return r;
        }
        was_stuck = restart_stuck_kubelet(x, pods);
        await_exits(x, pods);
        if (!was_stuck) /* a container in a crash loop may have been up at the first check */
                (void)restart_stuck_kubelet(x, pods);
        control_pods_settle();
        return 0;
}

static int start_etcd(const struct restarting *x, struct error *e) {
        int r;

        if ((r = control_pod_show("", POD_ETCD, e)) < 0)
                return r;
        control_pod_await(x->cri, x->config->node_name, POD_ETCD, CONTAINER_UP);
        return 0;
}

static int start(const struct restarting *x, struct error *e) {
        const struct handover h = handover_of(x->config);

        (void)handover_leases(&h, x->leases);
        return show_all(e);
}

static int stop_for_restart(const struct restarting *x, unsigned pods, bool etcd_first, struct error *e) {
        const int r = stop(x, pods, e);

        return r == 0 && etcd_first ? start_etcd(x, e) : r;
}

/* Leaves the API server and etcd to the kubelet. */
static int replace_slowly(const struct restarting *x, struct error *e) {
        const int r = overwrite(x, x->parts & ~ELECTED_PODS, e);

        return r == 0 && x->parts & ELECTED_PODS ? stop(x, x->parts & ELECTED_PODS, e) : r;
}

/* An API server that has crashed has no use for the operator's slower shutdown. */
static bool may_stop_api_server(const struct restarting *x) {
        return control_api_stops_quickly() ||
               (x->parts & PACE_PART(PLAN_APISERVER) &&
                control_pod_state(x->cri, x->config->node_name, POD_APISERVER) == CONTAINER_DOWN);
}

int pod_restart(const struct config *c, const struct plan *plan, unsigned parts, enum plan_direction w,
                uint64_t until_us, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct restarting x = { .config = c, .plan = plan, .way = w, .until_us = until_us };
        bool etcd_first, is_slow;
        unsigned pods;
        int r, k;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (parts & PACE_PART(p) && !plan_is_at(plan, p, w))
                        x.parts |= PACE_PART(p);
        etcd_first = x.parts & PACE_PART(PLAN_ETCD) && credentials_kubelet_is_local(c);
        pods = x.parts | (etcd_first ? PACE_PART(PLAN_APISERVER) : 0);
        if (!pods)
                return 0;
        if (cri_new(c->cri_socket, &cri, e) < 0)
                return overwrite(&x, x.parts, e);
        x.cri = cri;
        is_slow = pods & PACE_PART(PLAN_APISERVER) && !may_stop_api_server(&x);
        r = hand_over(&x, e);
        if (r == 0)
                r = is_slow ? replace_slowly(&x, e) : stop_for_restart(&x, pods, etcd_first, e);
        /* Also after a failure, so that no manifest stays hidden. */
        k = start(&x, e);
        return r < 0 ? r : k;
}

/* ---- a kubelet of another minor version ---- */

/* The lock of this step is never taken over (rule 4), and its verification begins after the wait. */
constexpr double NEW_KUBELET_S = 300;
constexpr double OUTAGE_S = 60;
enum { SAMPLE_MS = 400 };

void pod_restart_hide_all(const struct config *c) {
        const struct handover h = handover_of(c);

        handover_etcd(&h);
        for (enum control_pod p = 0; p < CONTROL_PODS; p++)
                (void)control_pod_hide(p, NULL);
}

bool pod_restart_waits(struct pod_restart_wait *o, unsigned running, double elapsed_s) {
        if (!o->outage && o->running & ~running & (PACE_PART(PLAN_ETCD) | PACE_PART(PLAN_APISERVER))) {
                o->outage = true;
                o->outage_s = elapsed_s;
        }
        o->running = running;
        return running && elapsed_s < (o->outage ? o->outage_s + OUTAGE_S : NEW_KUBELET_S);
}

/* Returns those of `pods` that are not known to have exited. A busy runtime may fail to respond. */
static unsigned still_running(const struct restarting *x, unsigned pods) {
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++) {
                enum container_state state;

                if (!(pods & PACE_PART(p)))
                        continue;
                state = control_pod_state(x->cri, x->config->node_name, pod_of(p));
                if (state == CONTAINER_UNKNOWN)
                        break;
                if (state == CONTAINER_UP)
                        continue;
                pods &= ~PACE_PART(p);
        }
        return pods;
}

/* Returns false if the kubelet has exited, or if systemd is stopping this service: it would kill the process
 * with the manifests still hidden. */
static bool worth_waiting(struct unit_bus *b, unsigned failures) {
        char kubelet[32], self[32];
        unsigned now;

        return unit_state(b, UNIT_KUBELET, kubelet, NULL) == 0 && !strcmp(kubelet, "active") &&
               unit_failures(b, UNIT_KUBELET, &now, NULL) == 0 && now <= failures &&
               unit_state(b, UNIT_UPKEEP, self, NULL) == 0 && strcmp(self, "deactivating") != 0;
}

bool pod_restart_by_kubelet(const struct config *c, unsigned failures) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct waiting w = wait_begin(0, 0);
        const struct handover h = handover_of(c);
        struct restarting x = { .config = c };
        struct pod_restart_wait old = { 0 };
        struct error unused;
        unsigned pods = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                pods |= PACE_PART(p);
        if (cri_new(c->cri_socket, &cri, &unused) == 0 && unit_bus_open(&b, NULL) == 0) {
                x.cri = cri;
                do {
                        const unsigned before = pods;

                        wait_pause(SAMPLE_MS);
                        pods = still_running(&x, pods);
                        x.leases |= handover_leases(&h, components_of(before & ~pods));
                } while (pod_restart_waits(&old, pods, wait_seconds(&w)) && worth_waiting(b, failures));
        }
        return start(&x, &unused) == 0 && !pods;
}
