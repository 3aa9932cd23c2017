#include "agent/failover/nodes/departure.h"
#include "agent/base/common/jread.h"
#include "agent/failover/nodes/cache.h"
#include <errno.h>

struct kube_ref node_lease_ref(const char *node) {
        return (struct kube_ref){ "coordination.k8s.io/v1", "Lease", "kube-node-lease", node };
}

int departure_announce(struct kube *k, const char *node, const char *boot_id, struct error *e) {
        const struct kube_ref node_ref = { "v1", "Node", NULL, node }, lease_ref = node_lease_ref(node);
        CLEANUP(jread_decref) json_t *object = NULL, *lease = NULL, *patch = NULL;
        int r;

        if ((r = kube_get(k, &node_ref, &object, e)) < 0)
                return r;
        if (strcmp(json_text(json_at(object, "status", "nodeInfo"), "bootID"), boot_id) != 0)
                return error_file(e, -ESTALE, NULL, "this machine has not run the Node %s since it booted",
                                  node);
        if ((r = kube_get(k, &lease_ref, &lease, e)) < 0)
                return r;
        patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", LOSS_DEPARTURE,
                          json_text(json_object_get(lease, "spec"), "renewTime"));
        if (!patch)
                return error_memory(e);
        /* Webhooks for Nodes rarely match the status, which accepts annotations too. */
        return kube_patch_status(k, &node_ref, patch, e);
}
