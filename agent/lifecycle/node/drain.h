/* Draining of this master's node, before its kubelet gets another minor version or for `maintenance --drain`.
 * Each call does what is possible now, and returns within seconds. Errors are as in kube.h. */
#ifndef AGENT_NODE_DRAIN_H
#define AGENT_NODE_DRAIN_H

#include "agent/base/clients/kube.h"

#define DRAIN_MARK  "triarch.dev/cordoned"      /* annotation: triarch set the cordon, and removes it */
#define DRAIN_SINCE "triarch.dev/drained-since" /* pods that are created later stay */

struct drain {
        const char *node;
        const char *reason; /* value of DRAIN_MARK: "upgrade" or "maintenance" */
        bool no_eviction;   /* delete the pods, including those without a controller */
        bool moves_dns;     /* move CoreDNS by agent/failover/dns/move.h instead of evicting it */
};

/* Cordons the node without evicting anything. */
int drain_cordon(struct kube *k, const struct drain *d, struct error *e);
/* Cordons the node and evicts its pods. Returns 1 when no pod has to go any more, or 0 with the pod that it
 * waits for in *e. CoreDNS pods that cannot move stay on the node. */
int drain_node(struct kube *k, const struct drain *d, struct error *e);
/* Uncordons the node, unless the operator cordoned it. */
int drain_end(struct kube *k, const char *name, struct error *e);

/* Returns the kind of the controller that recreates the pod, or "" if there is none. */
const char *drain_controller_of(const json_t *pod);

#endif
