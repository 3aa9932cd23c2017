/* The writes that take a lost node out of the Services: first the slices, then the pods, and the Node last.
 *
 * The EndpointSlices are changed directly, because the leading controller-manager may have run on the lost
 * node. The pods are marked as not ready, or its EndpointSlice controller would restore the endpoints. That
 * controller also returns them once the pods are ready again (restore.h).
 *
 * Each change of readiness is conditional, so several masters may call these functions at once. Errors are as
 * in agent/base/clients/kube.h. After -EBUSY, call the function again when the cache is current. */
#ifndef AGENT_NODES_WITHDRAW_H
#define AGENT_NODES_WITHDRAW_H

#include "agent/base/config/settings.h"
#include "agent/failover/nodes/selection.h"

struct withdrawal {
        struct kube *kube;
        const struct config *config;
        unsigned timeout_ms; /* for etcd */
        struct cached_node *node;
        const struct dns_pods *only; /* as for selection_make() */
        bool not_ready;              /* also mark the Node */

        char services[256]; /* result, also after an error: the first Services that lost an endpoint */
        unsigned slices;    /* result: the number of changed slices */
        bool blocked;       /* result: the API or its admission control has prevented a part of the work */
};
/* Also marks the pods that are in no Service, once the loss is confirmed. Leaves the rest of a large amount
 * of work to the next call, and returns -EBUSY then. */
[[nodiscard]] int withdraw_node(struct withdrawal *w, const struct cache *c, struct error *e);

/* Takes only the API server at `ip` out of the `kubernetes` Service, unless the one at `survivor` is not in
 * it. Uses the first three fields of `w`. A server that can write adds itself again every 10 s, so call this
 * in each round. */
enum api_endpoint { API_ENDPOINT_KEPT, API_ENDPOINT_ABSENT, API_ENDPOINT_WITHDRAWN };
[[nodiscard]] int withdraw_api_server(const struct withdrawal *w, const struct cache *c,
                                      const struct vrrp_ip *ip, const struct vrrp_ip *survivor,
                                      enum api_endpoint *ret, struct error *e);

/* Marks the pods that were kept as the last endpoints. Kubernetes would do that after its grace period, but
 * only on a Node whose Ready condition it has changed itself. */
[[nodiscard]] int withdraw_remaining(struct kube *k, const char *node, struct error *e);

struct readiness {
        const char *status, *reason, *message; /* NULL removes the field */
};
/* Sets the Ready condition of a pod, unless the pod has changed since it was read. */
[[nodiscard]] int pod_set_readiness(struct kube *k, const json_t *pod, struct readiness to, struct error *e);

#endif
