/* What Kubernetes keeps of a machine that is no master any more. Blocking. What is not there is no error, so
 * both calls may be repeated. */
#ifndef AGENT_MEMBERS_TRACES_H
#define AGENT_MEMBERS_TRACES_H

#include "agent/clients/etcd.h"
#include "agent/clients/kube.h"
#include "agent/config/settings.h"

/* Its Node, that one's Lease, the mirrors of its static pods, and its kubelet's requests for certificates
 * that nobody has decided. Not for a name that another machine has by now. Errors as in agent/clients/kube.h.
 */
int traces_remove_node(struct kube *k, const char *name, struct error *e);
/* The entry from which the API servers make an endpoint of the service `kubernetes`. It ends by itself only
 * while etcd has its lease. Not for an address that another master has by now. Errors as in
 * agent/clients/etcd.h. */
int traces_remove_endpoint(const struct config *c, const struct etcd_client *client, const char *address,
                           struct error *e);

#endif
