/* The targets of a diversion: while the holder's API server stalls (roles.h), the VIP's new connections go to
 * the other masters. Pure. Times are as in since.h.
 *
 * Such a connection stays on its target for its whole life, although the holder may long be healthy again. So
 * the holder itself resets it if the target fails. That depends neither on nodeFailover, nor on the target's
 * agent and its pause of the resets.
 *
 * With apiServerLoadBalancing, each target has a large share of all clients, and a reset could carry an
 * overload to the next one. So the holder resets those connections only if their machine is lost. */
#ifndef AGENT_DECISION_DIVERSION_H
#define AGENT_DECISION_DIVERSION_H

#include "agent/failover/decision/node.h"
#include "agent/failover/health/reads.h"

struct diversion { /* starts zeroed */
        /* The results of diversion_step(), as bits 1 << position in the member list. They never overlap. */
        unsigned targets; /* send new connections to these */
        unsigned failed;  /* reset the connections that were diverted to these */

        unsigned lost; /* another result: reset the connections that load balancing has sent to these */

        uint64_t failing_since_us[VRRP_LIST_MEMBERS], silent_since_us[VRRP_LIST_MEMBERS];
};

/* Decides for the member `n`, which must be in the list. `diverts` is false if it wants no new targets. */
void diversion_step(struct diversion *d, bool diverts, const struct health_node *n, const struct takeover *t,
                    const struct reads *reads, uint64_t now_us);

#endif
