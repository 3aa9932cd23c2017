#include "agent/lifecycle/repair/pods.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/wait.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/state/render/hidden_manifest.h"

enum { KUBELET_S = 90, PAUSE_MS = 100 };

/* The API server stops too: without etcd, it would delay the kubelet's requests and so the start of etcd. */
static const struct {
        const char *name;
        unsigned grace_s;
} pods[] = {
        { "kube-apiserver", 0 }, { "etcd", 10 }, { "kube-controller-manager", 0 }, { "kube-scheduler", 0 }
};
enum { REPAIR_PODS = 2 }; /* a repair stops only the first two */

/* Returns true if a container was still running. If the runtime does not respond, etcd's file lock decides.
 */
static bool stop_containers(const struct config *c, size_t n) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container container;
        struct error unused;
        bool found = false;

        if (cri_new(c->cri_socket, &cri, &unused) < 0)
                return false;
        for (size_t i = 0; i < n; i++)
                if (cri_container_find(cri, pods[i].name, c->node_name, &container, &unused) > 0) {
                        (void)cri_container_stop(cri, container.id, pods[i].grace_s, &unused);
                        found = true;
                }
        return found;
}

int repair_containers_stop(const struct config *c, const char *data_dir, bool all, struct error *e) {
        const struct waiting w = wait_begin(c->timeouts.control_plane_us, PAUSE_MS);

        while (stop_containers(c, all ? ARRAY_SIZE(pods) : REPAIR_PODS) || data_dir_in_use(data_dir))
                if (!wait_more(&w))
                        return error_set(e, EXIT_FAILED, "timed out waiting for etcd to stop");
        return 0;
}

/* The kubelet is restarted because it ignores the removal of a manifest until it has reached an API server,
 * and might start the old pod again. */
int repair_pods_stop(const struct repair *x, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r = unit_bus_open(&b, e);

        for (size_t i = 0; i < REPAIR_PODS && r == 0; i++)
                r = hidden_manifest_hide(pods[i].name, e);
        if (r < 0 || (r = unit_restart(b, UNIT_KUBELET, KUBELET_S, e)) < 0)
                return r;
        return repair_containers_stop(x->config, x->data_dir, false, e);
}

int repair_pods_start(struct error *e) {
        int r = hidden_manifest_restore("", "etcd", e);

        return r < 0 ? r : hidden_manifest_restore("", "kube-apiserver", e);
}
