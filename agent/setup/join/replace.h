/* The record of the master that this machine replaces. It stays in the journal after the payload is deleted.
 */
#ifndef AGENT_JOIN_REPLACE_H
#define AGENT_JOIN_REPLACE_H

#include "agent/setup/join/context.h"

/* Records the old master, if the token names one. */
[[nodiscard]] int join_replace_note(struct join *join, const struct master_ref *old, struct error *e);
/* Call join->replace if there is such a record: before the new member is added, and at the end of the join.
 */
[[nodiscard]] int join_replace_begin(struct join *join, struct error *e);
[[nodiscard]] int join_replace_end(struct join *join, struct error *e);

#endif
