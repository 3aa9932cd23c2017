/* The observer that turns the agent's report into changes of the timeline, and finds the reason for each
 * failover. Pure. */
#ifndef AGENT_STATUS_TIMELINE_OBSERVE_H
#define AGENT_STATUS_TIMELINE_OBSERVE_H

#include "agent/failover/status/report.h"

enum { TIMELINE_EXPLAIN_MS = 10000 }; /* for this long, the reason for a failover is sought */

/* Records what has changed since the last call. */
void timeline_observe(struct timeline *t, const struct report *r);

#endif
