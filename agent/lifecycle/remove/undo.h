/* The check before `join --undo` removes a master that already votes (`may_undo` in struct join). Another
 * master may have failed since the join began, or the join may have removed the master that it replaces. */
#ifndef AGENT_REMOVE_UNDO_H
#define AGENT_REMOVE_UNDO_H

#include "agent/setup/join/context.h"

/* Blocks for a few probes. Returns 0, or a negative errno with the remedy in *e. */
[[nodiscard]] int undo_check(const struct join *j, struct error *e);

#endif
