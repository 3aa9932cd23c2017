/* `triarch join --dry-run`, which checks and prints everything that can be known without enrolling and
 * using up a token. It writes nothing, not even the journal. */
#ifndef AGENT_JOIN_DRY_RUN_H
#define AGENT_JOIN_DRY_RUN_H

#include "agent/setup/join/context.h"

/* Requires that join->state is loaded. */
[[nodiscard]] int join_dry_run(struct join *join, struct error *e);

#endif
