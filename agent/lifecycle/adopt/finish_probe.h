/* A test of the VIP transport's UDP port between the masters. A firewall that was set up for keepalived may
 * block this port, and the lease would then never elect a VIP owner. */
#ifndef AGENT_ADOPT_FINISH_PROBE_H
#define AGENT_ADOPT_FINISH_PROBE_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/list.h"

struct finish_probe {
        int fd;           /* -1 until the first exchange */
        uint32_t reached; /* bit i: a datagram of member i has arrived */
};

/* Sends one datagram to each member, and reads those that have arrived. `token` identifies the attempt.
 * Does not block. Fails only if the port cannot be opened at the address of member `self`. */
[[nodiscard]] int finish_probe_exchange(struct finish_probe *p, const struct vrrp_list *list, size_t self,
                                        uint16_t port, int64_t token, struct error *e);
/* Closes the socket, so that the agent can open the port, and resets *p. */
void finish_probe_done(struct finish_probe *p);

#endif
