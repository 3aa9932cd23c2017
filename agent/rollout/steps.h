/* This master's part in a change, for the runner of upkeep: it reads what is declared, and goes the next step
 * toward it. Whatever was interrupted, the next look finds from the record and the files. */
#ifndef AGENT_ROLLOUT_STEPS_H
#define AGENT_ROLLOUT_STEPS_H

#include "agent/maintenance/runner.h"

/* Borrows c. NULL: no memory. */
struct step_ops *rollout_ops_new(const struct config *c);

#endif
