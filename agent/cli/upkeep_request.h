/* A command of a person that waits for its turn, and says on standard error for what. */
#ifndef AGENT_CLI_UPKEEP_REQUEST_H
#define AGENT_CLI_UPKEEP_REQUEST_H

#include "agent/maintenance/runner.h"

/* After each round. 0: go on; 1: the wish has begun; negative errno with *e: it will not. */
typedef int (*request_done_fn)(struct runner *r, const struct lock_action *a, enum lock_result result,
                               struct error *e);

/* Goes round until `over` says so, or a signal comes. 0: the caller starts the service, which ends the turn.
 * Negative with *e: the turn was given back. Ends without the lock. */
int request_follow(struct runner *r, request_done_fn over, struct error *e);

#endif
