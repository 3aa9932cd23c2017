/* The run options (agent/setup/init/run_options.h) of a join. */
#ifndef AGENT_JOIN_OPTIONS_H
#define AGENT_JOIN_OPTIONS_H

#include "agent/setup/join/context.h"

/* Validates --skip-phases. A join can skip only the phases that prepare the machine. */
[[nodiscard]] int join_options_check(const struct config *c, struct error *e);
/* Stores the run options of a resuming command in JOIN_CONFIG. Options that it does not give keep their
 * values. Warns if the command changes any other setting, because those are fixed at enrollment. */
[[nodiscard]] int join_options_update(const struct join *join, struct error *e);

#endif
