/* This master's part in a rollout, as callbacks for the maintenance runner. They read the declared
 * configuration and take the next step toward it. After an interruption, the next probe resumes from the
 * record and the files. */
#ifndef AGENT_ROLLOUT_DRIVER_H
#define AGENT_ROLLOUT_DRIVER_H

#include "agent/lifecycle/maintenance/runner.h"

/* Creates the callbacks, which borrow `c`. Returns NULL if out of memory. */
struct step_ops *driver_new(const struct config *c);

#endif
