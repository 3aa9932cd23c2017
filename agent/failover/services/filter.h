/* The nftables rules that keep a master's own programs unreachable through the pool's addresses. Pure.
 *
 * kube-proxy rewrites the destination of a Service's packets before they reach these rules.
 *  - A packet that still has a pool address belongs to no Service, and is dropped. Ping, neighbor discovery
 * and replies to this master's own connections are accepted.
 *  - A tenant can point a Service or a NodePort at a node, with endpoints or a pod on the host network. Such
 * a packet is dropped if its port is that of SSH or of a control plane program. A pod may use these ports. */
#ifndef AGENT_SERVICES_FILTER_H
#define AGENT_SERVICES_FILTER_H

#include "agent/base/config/settings.h"

#define FILTER_TABLE "triarch_services"

/* Returns the malloc'ed nft commands for a resolved configuration with a pool, or NULL if out of memory. The
 * table belongs to the netlink socket that creates it, so `nft flush ruleset` does not remove it. */
char *filter_text(const struct config *c);

#endif
