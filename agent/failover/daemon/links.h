/* The agent's view of its interfaces. It keeps the routers and transports on the interface that has the
 * node IP, and provides the result of the `link` check. */
#ifndef AGENT_DAEMON_LINKS_H
#define AGENT_DAEMON_LINKS_H

#include "agent/failover/daemon/priv.h"

int agent_links_init(struct agent *a);
void agent_links_done(struct agent *a); /* after the kernel queue has settled */
/* Schedules a review of all groups for the next loop iteration. A router's callback may call it. */
void agent_links_changed(struct agent *a);
/* Updates the interfaces of the groups that have no router yet, with a job in the kernel queue. */
void agent_links_locate(struct agent *a);
/* Updates the `problem` of each running group, and returns true if the `link` check passes. */
bool agent_links_check(struct agent *a, char detail[HEALTH_REASON]);

#endif
