/* The probes that tell whether a machine is running, for masters and workers alike.
 *
 * A probe is a TCP handshake with the kubelet's port that is reset before it completes. The machine's kernel
 * answers it, so a busy or stopped kubelet makes no difference, and the kubelet logs nothing. A refused
 * connection is an answer too. After a miss, two more ports are tried. */
#ifndef AGENT_NODES_PROBE_H
#define AGENT_NODES_PROBE_H

#include "agent/failover/nodes/cache.h"

/* Probes the nodes that are due in this round, and records the results. Takes less than LOSS_ROUND_MS. In a
 * large cluster the workers take turns, so that the cost of a round is limited. */
void node_probe_round(struct cache *c, const char *own_node, unsigned round);

/* Probes one machine for as long as a verdict takes. Returns true, too, if the probes cannot be sent. */
bool node_answers(const struct vrrp_ip *ip);

#endif
