/* A node's announcement that it is shutting down, after which the masters withdraw its endpoints.
 *
 * It is the annotation LOSS_DEPARTURE on the node's own Node, which NodeRestriction lets no other kubelet
 * write. The value is the renewTime of the node's Lease. So the next renewal cancels an announcement that no
 * master has removed, and no clocks are compared. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_NODES_DEPARTURE_H
#define AGENT_NODES_DEPARTURE_H

#include "agent/base/clients/kube.h"

/* Returns a reference to a kubelet's Lease, which borrows the name. */
struct kube_ref node_lease_ref(const char *node);

struct departure {
        const char *node; /* borrowed */
        char uid[64];
};
/* Reads the Node. Returns -ESTALE if it was not reported from this boot, because a clone or a replaced
 * machine has the credentials of a running node. */
[[nodiscard]] int departure_prepare(struct kube *k, const char *node, const char *boot_id,
                                    struct departure *ret, struct error *e);
/* Writes the announcement, and the Lease if there is none. The kubelet must have stopped. */
[[nodiscard]] int departure_announce(struct kube *k, const struct departure *d, struct error *e);

#endif
