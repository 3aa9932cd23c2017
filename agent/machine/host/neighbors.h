/* The check of the kernel's neighbor tables (ARP and NDP). The probes of the node failover keep an entry for
 * each node in the subnet, and a full table drops the packets to all further neighbors. */
#ifndef AGENT_HOST_NEIGHBORS_H
#define AGENT_HOST_NEIGHBORS_H

#include "agent/machine/host/verify.h"

/* Reports each table that is nearly full. It counts entries, not Nodes, because nodes behind a router need
 * none, and local pods do. Only the initial network namespace shows the limits. */
void host_neighbors_verify(const struct phase_ctx *ctx, struct node_findings *out);

#endif
