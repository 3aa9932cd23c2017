/* An operator request that waits for the maintenance lock and reports on standard error what it is waiting
 * for. */
#ifndef AGENT_CLI_UPKEEP_REQUEST_H
#define AGENT_CLI_UPKEEP_REQUEST_H

#include "agent/maintenance/runner.h"

/* Called after each round. Returns 0 to continue, 1 if the requested step has started, or a negative errno
 * with *e set if it will not start. */
typedef int (*request_done_fn)(struct runner *r, const struct lock_action *a, enum lock_result result,
                               struct error *e);

/* Runs rounds until `over` returns nonzero or a signal arrives. Returns 0 if the step has started; the
 * caller then starts the service, which releases the maintenance lock. On failure, releases the
 * maintenance lock and returns a negative value with *e set. The file lock is released in both cases. */
int request_follow(struct runner *r, request_done_fn over, struct error *e);

#endif
