/* A short conntrack timeout for the unanswered SYNs of connections to Services.
 *
 * kube-proxy's rules choose an endpoint for the first SYN. By default, conntrack then sends every
 * retransmission, and every later connection from that port, to the same endpoint for 120 s, even if it is
 * dead and withdrawn. Once the entry has expired, the next retransmission gets a new endpoint.
 *
 * The timeout is an nftables policy for connections with a translated destination. The host-wide sysctl would
 * also break the masqueraded connections of pods whenever the uplink's queue is longer than the timeout. */
#ifndef AGENT_HOST_SYN_TIMEOUT_H
#define AGENT_HOST_SYN_TIMEOUT_H

#include "agent/base/common/error.h"
#include <stdbool.h>

/* Installs or removes the policy, which lasts until the next boot. Call it regularly: the kernel copies the
 * timeouts of the other TCP states into a policy, so it is replaced when their sysctls have changed. Needs
 * CAP_NET_ADMIN. Returns 0, or a negative errno with *e: -EOPNOTSUPP if the kernel cannot install it. */
int syn_timeout_set(bool wanted, struct error *e);

#endif
