/* Standby before maintenance: before something stops on this machine, its VIPs move to other nodes, and
 * new connections follow them. Open connections (watches, exec, logs -f) close when their server stops.
 * Blocks for a few seconds. */
#ifndef AGENT_MAINTENANCE_STANDBY_H
#define AGENT_MAINTENANCE_STANDBY_H

#include "agent/base/config/settings.h"
#include "agent/failover/health/fault.h"
#include <jansson.h>

struct standby_state {
        bool standby;   /* this machine accepts no VIP; also true without a VIP or an agent */
        bool address;   /* it holds a VIP */
        json_t *report; /* the agent's status (agent/base/clients/agent.h); NULL if it does not respond */
};
void standby_done(struct standby_state *a);
void standby_read(const struct config *c, struct standby_state *ret);

/* Returns the agent's entry in "members" for a master (`name` NULL: this one), or NULL. Borrowed. */
const json_t *standby_member(const struct standby_state *a, const char *name);
/* Returns the code of such an entry, which may be NULL. */
enum health_fault standby_member_fault(const json_t *member);
/* Tells the agent whether a step is in progress here, so that it informs the other masters. Repeats this
 * if the agent has lost the value. If the step `stops_machine`, the Service addresses move away. */
void standby_set_busy(const struct config *c, const struct standby_state *now, bool busy, bool stops_machine);

enum standby_result {
        STANDBY_ENTERED,      /* also if no agent is running */
        STANDBY_NO_SUCCESSOR, /* no other node is eligible, and nothing has changed */
        STANDBY_FAILED,
};
/* Enters standby and waits until other nodes hold the VIPs. If that fails, *e has the reason.
 * `shared` means that all nodes have the same fault, which only the VIP owner does not report. A degraded
 * node is then acceptable. */
[[nodiscard]] enum standby_result standby_enter(const struct config *c, bool shared, struct error *e);
/* Leaves standby, so that this machine may hold VIPs again. Succeeds if no agent is running. */
[[nodiscard]] int standby_leave(const struct config *c, struct error *e);

/* Moves the VIPs that the named master holds to other nodes, as far as any node can take them. */
void standby_move_vips_from(const struct config *c, const char *name);

#endif
