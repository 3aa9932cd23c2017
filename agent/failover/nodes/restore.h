/* The removal of triarch's marks from a node that is back (evidence_is_back()). Any master can do it, because
 * all state is in the Node and its pods. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_NODES_RESTORE_H
#define AGENT_NODES_RESTORE_H

#include "agent/failover/nodes/cache.h"

/* Recomputes the Ready condition of each pod that is still marked, and then removes the Node's annotations.
 * The kubelet normally corrects the pods first, but it can miss one (kubernetes/kubernetes#84931). Returns
 * the number of changed pods. */
[[nodiscard]] int restore_pods(struct kube *k, const struct cached_node *node, struct error *e);

/* Removes the out-of-service taint that triarch has set, if no pod of the node is still terminating and the
 * node uses no detached volume. Returns 1 if it has removed the taint, 0 if another master has, or
 * -EINPROGRESS. */
[[nodiscard]] int restore_service(struct kube *k, const char *node, struct error *e);

#endif
