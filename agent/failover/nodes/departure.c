#include "agent/failover/nodes/departure.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/nodes/cache.h"
#include <errno.h>

enum { LEASE_DURATION_S = 40 }; /* the kubelet's default */

struct kube_ref node_lease_ref(const char *node) {
        return (struct kube_ref){ "coordination.k8s.io/v1", "Lease", "kube-node-lease", node };
}

int departure_prepare(struct kube *k, const char *node, const char *boot_id, struct departure *ret,
                      struct error *e) {
        CLEANUP(jread_decref) json_t *object = NULL;
        int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, node }, &object, e);

        if (r < 0)
                return r;
        if (strcmp(json_text(json_at(object, "status", "nodeInfo"), "bootID"), boot_id) != 0)
                return error_file(e, -ESTALE, NULL, "this machine has not run the Node %s since it booted",
                                  node);
        ret->node = node;
        snprintf(ret->uid, sizeof ret->uid, "%s", json_text(json_object_get(object, "metadata"), "uid"));
        return 0;
}

/* Creates the Lease as the kubelet does, which may be ten seconds after it has registered the Node. */
static int create_lease(struct kube *k, const struct departure *d, json_t **ret, struct error *e) {
        const struct kube_ref ref = node_lease_ref(d->node);
        CLEANUP(jread_decref) json_t *lease = NULL;
        char now[TIME_TEXT_SIZE], renewed[TIME_TEXT_SIZE];

        /* The API requires microseconds. */
        snprintf(renewed, sizeof renewed, "%.19s.000000Z",
                 time_text((struct timespec){ .tv_sec = time(NULL) }, now));
        lease = json_pack("{s:s, s:s, s:{s:s, s:s, s:[{s:s, s:s, s:s, s:s}]}, s:{s:s, s:i, s:s}}",
                          /* clang-format off */
                          "apiVersion", ref.api_version, "kind", ref.kind,
                          "metadata", "namespace", ref.namespace, "name", ref.name,
                          "ownerReferences", "apiVersion", "v1", "kind", "Node", "name", d->node, "uid", d->uid,
                          "spec", "holderIdentity", d->node, "leaseDurationSeconds", LEASE_DURATION_S, "renewTime", renewed);
        /* clang-format on */
        return lease ? kube_create(k, lease, ret, e) : error_memory(e);
}

int departure_announce(struct kube *k, const struct departure *d, struct error *e) {
        const struct kube_ref node_ref = { "v1", "Node", NULL, d->node }, lease_ref = node_lease_ref(d->node);
        CLEANUP(jread_decref) json_t *lease = NULL, *patch = NULL;
        int r = kube_get(k, &lease_ref, &lease, e);

        if (r == -ENOENT)
                r = create_lease(k, d, &lease, e);
        if (r < 0)
                return r;
        patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", LOSS_DEPARTURE,
                          json_text(json_object_get(lease, "spec"), "renewTime"));
        if (!patch)
                return error_memory(e);
        /* Webhooks for Nodes rarely match the status, which accepts annotations too. */
        return kube_patch_status(k, &node_ref, patch, e);
}
