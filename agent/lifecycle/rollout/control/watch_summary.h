/* The writer of the agent's summary (agent/failover/health/summary.h), in triarch-watch.service. */
#ifndef AGENT_ROLLOUT_WATCH_SUMMARY_H
#define AGENT_ROLLOUT_WATCH_SUMMARY_H

#include "agent/failover/health/summary.h"
#include "agent/lifecycle/rollout/core/session.h"

/* Updates *summary, which starts zeroed, and writes it. `loaded` says that s->record and, during a rollout,
 * s->listed are up to date. Failures are ignored: the agent shows how old its facts are. */
void watch_summary_publish(const struct session *s, bool loaded, struct summary *summary);

#endif
