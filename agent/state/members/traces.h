/* Cleanup of the Kubernetes state that a former master leaves behind. The functions block. A missing
 * object is not an error, so both may be repeated. */
#ifndef AGENT_MEMBERS_TRACES_H
#define AGENT_MEMBERS_TRACES_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/kube.h"
#include "agent/base/config/settings.h"

/* Deletes the machine's Node, the Node's Lease, its mirror pods, and its kubelet's pending certificate
 * signing requests. Do not call it for a name that another machine has reused. Errors are as in
 * agent/base/clients/kube.h. */
[[nodiscard]] int traces_remove_node(struct kube *k, const char *name, struct error *e);
/* Deletes the entry from which the API servers derive an endpoint of the `kubernetes` Service. The entry
 * only expires by itself if etcd still has its lease. Do not call it for an address that another master
 * has reused. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int traces_remove_endpoint(const struct config *c, const struct etcd_client *client,
                                         const char *address, struct error *e);

#endif
