/* The checks for joining as a witness. A witness uses a master's token, bundle and steps. Its
 * configuration has `witness: true`, which makes each phase skip what a witness does not need. */
#ifndef AGENT_JOIN_WITNESS_H
#define AGENT_JOIN_WITNESS_H

#include "agent/setup/join/context.h"

/* Fails if --witness contradicts the role in which this machine enrolled. `triarch join` without arguments
 * resumes either role. */
[[nodiscard]] int join_witness_same(const struct join *join, struct error *e);
/* Refuses a witness that would have nothing to vote on. */
[[nodiscard]] int join_witness_useful(const struct config *c, struct error *e);

#endif
