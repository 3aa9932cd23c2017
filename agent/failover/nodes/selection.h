/* The choice of the endpoints and pods that a lost node gives up. Pure.
 *
 * A pod keeps all its endpoints if one of its Services has no ready endpoint on a reachable node. The pod has
 * only one Ready condition, so the EndpointSlice controller would undo a withdrawal from the other Services.
 * A pod that clients find through a headless Service stays until the loss is confirmed: no other pod can take
 * over its name, and resolvers would cache the negative answer for longer than a short interruption lasts.
 * Services with publishNotReadyAddresses, and the slices of other controllers, are never changed.
 *
 * Tenants decide how many endpoints there are, so no function may take more than O(n log n) steps. */
#ifndef AGENT_NODES_SELECTION_H
#define AGENT_NODES_SELECTION_H

#include "agent/failover/dns/pods.h"
#include "agent/failover/nodes/cache.h"

/* The node's endpoints, grouped by slice. They are valid until the cache changes. */
struct selection {
        struct selected {
                const struct cached_slice *slice;
                const struct cached_endpoint *endpoint;
                bool kept;
        } *v;
        struct selected **by_pod; /* the same endpoints, grouped by pod */
        size_t n;
};
void selection_done(struct selection *s);

/* Fills an empty selection. If `only` is not NULL, it selects only CoreDNS. Returns 0 or -ENOMEM. */
int selection_make(const struct cache *c, const struct cached_node *node, const struct dns_pods *only,
                   struct selection *ret);
/* Does the same for the pods of all nodes in LOSS_STAGE_DEAD. */
int selection_of_dead(const struct cache *c, struct selection *ret);
/* Tells whether a withdrawal may change the slice. */
bool selection_may_change(const struct cache *c, const struct cached_slice *s);
/* Returns an endpoint of the pod, or NULL. */
const struct selected *selection_find(const struct selection *s, const char *namespace, const char *pod);

struct slice_queue {
        struct queued_slice {
                const struct cached_slice *slice;
                size_t turn, place; /* the sort key */
        } *v;
        size_t n;
};
void slice_queue_done(struct slice_queue *q);
/* Fills an empty queue with the slices that need a change. The namespaces take turns, so that the slices of
 * one do not delay the others. `seed` varies the order. Returns 0 or -ENOMEM. */
int selection_queue(const struct selection *s, size_t seed, struct slice_queue *ret);

/* Builds the JSON patch for one slice, which applies only to the cached version. *ret is NULL if the slice
 * needs no change. Returns 0 or -ENOMEM. */
int selection_patch(const struct selection *s, const struct cached_slice *slice, json_t **ret);

#endif
