/* The probes that tell whether a machine is running, for masters and workers alike.
 *
 * A probe is a TCP handshake with the kubelet's port that is reset before it completes. The machine's kernel
 * answers it, so a busy or stopped kubelet makes no difference, and the kubelet logs nothing. A refused
 * connection is an answer too. After a miss, two more ports are tried. A probe stays open for LOSS_LATE_MS,
 * so a node behind a long queue answers an earlier probe in each round. */
#ifndef AGENT_NODES_PROBE_H
#define AGENT_NODES_PROBE_H

#include "agent/failover/nodes/cache.h"

/* The probes that may still get a late answer. Initialize it with zeros. */
struct prober {
        struct probe *v;
        size_t n;
};
void prober_done(struct prober *b);

/* Probes the nodes that are due in this round, and records the results. Takes less than LOSS_ROUND_MS. In a
 * large cluster the workers take turns, so that the cost of a round is limited. */
void node_probe_round(struct prober *b, struct cache *c, const char *own_node, unsigned round);

/* Probes one machine for as long as a verdict takes. Returns true, too, if the probes cannot be sent. */
bool node_answers(const struct vrrp_ip *ip);

/* Starts a single probe. Returns its socket, which is writable once it has a result, or a negative errno. */
int node_probe_connect(const struct vrrp_ip *ip, uint16_t port);
/* Checks whether the positive errno of a probe, or 0, is evidence against its target. */
bool node_probe_is_silence(int error);

#endif
