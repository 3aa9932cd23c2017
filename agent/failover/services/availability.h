/* The checks before a pool is created or changed: new addresses must be free, and removed ones unassigned. */
#ifndef AGENT_SERVICES_AVAILABILITY_H
#define AGENT_SERVICES_AVAILABILITY_H

#include "agent/base/clients/kube.h"
#include "agent/base/config/settings.h"

/* Receives one finding, which names the address and the remedy. Only an error blocks the change. */
struct pool_findings {
        void (*add)(void *userdata, bool error, const char *text);
        void *userdata;
};

/* Asks the network of vip->interface for all addresses that are in `to` but not in `from`. Takes a second.
 * Also warns about addresses outside the interface's networks, unless config_warnings() reports them. */
void pool_check_network(const struct vip_config *vip, const struct pool *from, const struct pool *to,
                        const struct pool_findings *findings);
/* Checks that this master has the library for the packet filter (filter.h). */
void pool_check_machine(const struct pool_findings *findings);
/* Checks that no address moves between a VIP and the pool. It would have two leases during the rollout, and
 * so could have two owners. Pure. */
void pool_check_vips(const struct config *from, const struct config *to,
                     const struct pool_findings *findings);
/* Checks the change against the cluster's Nodes and Services. Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int pool_check_cluster(struct kube *k, const struct pool *from, const struct pool *to,
                                     const struct pool_findings *findings, struct error *e);

#endif
