/* The setup for commands that run on a master. */
#ifndef AGENT_CLI_COMMON_MAINTENANCE_H
#define AGENT_CLI_COMMON_MAINTENANCE_H

#include "agent/lifecycle/maintenance/runner.h"

/* Loads this master's configuration. Requires root. Returns -ENOENT if the machine does not run
 * Kubernetes. */
[[nodiscard]] int maintenance_config(struct config **ret, struct error *e);
/* Calls runner_init() and attaches the step callbacks for rollouts. */
[[nodiscard]] int maintenance_runner(struct runner *r, struct error *e);

#endif
