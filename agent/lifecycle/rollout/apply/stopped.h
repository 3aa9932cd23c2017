/* The units that a rollout's step must not start, because someone has stopped them (rule 13 of
 * agent/lifecycle/maintenance/lock_rules.h). The functions block, and return a static name or NULL. */
#ifndef AGENT_ROLLOUT_STOPPED_H
#define AGENT_ROLLOUT_STOPPED_H

#include "agent/lifecycle/rollout/core/plan.h"

/* Finds a stopped unit that keeps the step for this part from beginning. */
const char *stopped_before_step(const struct config *c, const struct plan *plan, enum plan_part p,
                                enum plan_direction w);
/* Finds one that keeps the step from being verified or rolled back. */
const char *stopped_during_step(const struct plan *plan, enum plan_part p);

#endif
