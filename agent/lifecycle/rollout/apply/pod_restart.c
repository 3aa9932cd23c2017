#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/restart.h"
#include "agent/lifecycle/rollout/apply/leader_lease.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>
#include <sys/stat.h>

/* The kubelet polls the runtime once a second, and needs two polls to finish a pod's termination. */
enum { KUBELET_MS = 2000 };
enum { WAIT_S = 10, PAUSE_MS = 200, PATH_SIZE = sizeof KUBE_MANIFESTS_DIR + 64 };

struct restarting {
        const struct config *config;
        const struct plan *plan;
        unsigned parts;
        enum plan_direction way;
        uint64_t until_us;
        struct cri *cri;
        time_t controllers_exited; /* 0: the controller manager is not known to have exited */
};

/* ---- hiding a manifest ---- */

struct paths {
        char shown[PATH_SIZE], hidden[PATH_SIZE];
};

static struct paths paths_of(enum plan_part p) {
        struct paths x;

        snprintf(x.shown, sizeof x.shown, KUBE_MANIFESTS_DIR "/%s.yaml", plan_part_name(p));
        snprintf(x.hidden, sizeof x.hidden, STATIC_POD_HIDDEN_FORMAT, plan_part_name(p));
        return x;
}

static int show(enum plan_part p, struct error *e) {
        return hidden_manifest_restore("", plan_part_name(p), e);
}

static int show_all(struct error *e) {
        int r = 0, k;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if ((k = show(p, e)) < 0)
                        r = k;
        return r;
}

void pod_restart_resume(void) {
        struct error unused;

        (void)show_all(&unused);
}

/* Hides a manifest, and gives it the other content if the pod is one of the parts. That content is on disk
 * before the pod stops. A manifest that is missing, a link or not root's is changed in place. */
static int hide(const struct restarting *x, enum plan_part p, struct error *e) {
        const struct plan_file *file = &x->plan->parts[p].files[0];
        CLEANUP(freep) char *guarded = NULL;
        struct paths paths = paths_of(p);
        struct stat st;
        int r;

        if (!(x->parts & PACE_PART(p)))
                return rename(paths.shown, paths.hidden) < 0
                               ? error_errno(e, -errno, paths.shown, "failed to rename")
                               : 0;
        if (!file->text[x->way] || lstat(paths.shown, &st) < 0 || !S_ISREG(st.st_mode) || st.st_uid ||
            st.st_gid)
                return plan_put_files(x->plan, p, x->way, e);
        guarded = plan_guarded_text(file, x->way);
        disk_reserve_draw("");
        if ((r = plan_keep_drifted(x->plan, file, x->way, e)) < 0 ||
            (r = text_file_replace(paths.hidden, st.st_mode, guarded ?: file->text[x->way], e)) < 0)
                return r;
        r = file_remove(paths.shown);
        return r < 0 ? error_errno(e, r, paths.shown, "failed to replace") : 0;
}

/* ---- the containers ---- */

/* Returns true if the container has reached that state. These functions only save time, so an error of the
 * runtime ends them silently. */
static bool await_container(const struct restarting *x, enum plan_part p, bool running) {
        struct waiting w = wait_begin(WAIT_S * UINT64_C(1000000), PAUSE_MS);
        struct cri_container container;
        struct error unused;
        int r;

        do
                r = cri_container_find(x->cri, plan_part_name(p), x->config->node_name, &container, &unused);
        while (r == !running && wait_more(&w));
        return r == running;
}

static void stop_api_server(const struct restarting *x) {
        struct cri_container container;
        struct error unused;

        if (cri_container_find(x->cri, plan_part_name(PLAN_APISERVER), x->config->node_name, &container,
                               &unused) > 0)
                (void)cri_container_stop(x->cri, container.id, RESTART_API_DRAIN_S, &unused);
}

/* ---- the sequence ---- */

static int overwrite(const struct restarting *x, unsigned parts, struct error *e) {
        int r = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER && r == 0; p++)
                if (parts & PACE_PART(p))
                        r = plan_put_files(x->plan, p, x->way, e);
        return r;
}

/* etcd is last, because a stopping API server removes its endpoint from the `kubernetes` Service there. */
static int stop(struct restarting *x, unsigned pods, struct error *e) {
        int r;

        for (enum plan_part p = PLAN_APISERVER; p <= PLAN_SCHEDULER; p++)
                if (pods & PACE_PART(p) && (r = hide(x, p, e)) < 0)
                        return r;
        if (pods & PACE_PART(PLAN_APISERVER))
                stop_api_server(x);
        if (pods & PACE_PART(PLAN_ETCD) && facts_now_us() >= x->until_us) /* a slow runtime; rule 6 */
                return error_set(e, EXIT_FAILED, "the health probe expired before etcd could be stopped"),
                       -EAGAIN;
        if (pods & PACE_PART(PLAN_ETCD) && (r = hide(x, PLAN_ETCD, e)) < 0)
                return r;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (pods & PACE_PART(p) && await_container(x, p, false) && p == PLAN_CONTROLLER_MANAGER)
                        x->controllers_exited = time(NULL);
        wait_pause(KUBELET_MS);
        return 0;
}

static int start(const struct restarting *x, struct error *e) {
        int r = show_all(e);

        if (x->controllers_exited)
                leader_lease_release(x->config->node_name, x->controllers_exited);
        return r;
}

int pod_restart(const struct config *c, const struct plan *plan, unsigned parts, enum plan_direction w,
                uint64_t until_us, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct restarting x = { .config = c, .plan = plan, .way = w, .until_us = until_us };
        bool etcd_first;
        unsigned pods;
        int r, k;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (parts & PACE_PART(p) && !plan_is_at(plan, p, w))
                        x.parts |= PACE_PART(p);
        etcd_first = x.parts & PACE_PART(PLAN_ETCD) && credentials_kubelet_is_local(c);
        pods = x.parts | (etcd_first ? PACE_PART(PLAN_APISERVER) : 0);
        if (!pods || (pods & PACE_PART(PLAN_APISERVER) && !restart_api_stops_quickly()) ||
            cri_new(c->cri_socket, &cri, e) < 0)
                return overwrite(&x, x.parts, e);
        x.cri = cri;
        r = stop(&x, pods, e);
        if (r == 0 && etcd_first && (r = show(PLAN_ETCD, e)) == 0)
                await_container(&x, PLAN_ETCD, true);
        k = start(&x, e);
        return r < 0 ? r : k;
}

/* ---- a kubelet of another minor version ---- */

/* The lock of this step is never taken over (rule 4), and its verification begins after the wait. */
enum { NEW_KUBELET_S = 300, OUTAGE_S = 60, SAMPLE_MS = 400 };

void pod_restart_hide_all(void) {
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                (void)hidden_manifest_hide(plan_part_name(p), NULL);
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
static unsigned still_running(struct restarting *x, unsigned pods) {
        struct cri_container container;
        struct error unused;
        int r = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER && r >= 0; p++) {
                if (!(pods & PACE_PART(p)))
                        continue;
                r = cri_container_find(x->cri, plan_part_name(p), x->config->node_name, &container, &unused);
                if (r == 0)
                        pods &= ~PACE_PART(p);
                if (r == 0 && p == PLAN_CONTROLLER_MANAGER)
                        x->controllers_exited = time(NULL);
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
        struct restarting x = { .config = c };
        struct pod_restart_wait old = { 0 };
        struct error unused;
        unsigned pods = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                pods |= PACE_PART(p);
        if (cri_new(c->cri_socket, &cri, &unused) == 0 && unit_bus_open(&b, NULL) == 0) {
                x.cri = cri;
                do {
                        wait_pause(SAMPLE_MS);
                        pods = still_running(&x, pods);
                } while (pod_restart_waits(&old, pods, wait_seconds(&w)) && worth_waiting(b, failures));
        }
        return start(&x, &unused) == 0 && !pods;
}
