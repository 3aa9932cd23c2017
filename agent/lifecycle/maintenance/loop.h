/* The runner's main loop, for triarch-upkeep.service and for an operator's request. Blocking. It installs
 * signal handlers. The service logs to standard output, and a request reports on standard error. */
#ifndef AGENT_MAINTENANCE_LOOP_H
#define AGENT_MAINTENANCE_LOOP_H

#include "agent/lifecycle/maintenance/runner.h"

/* Performs the unfinished and due steps of this machine. Returns 0 when the rest can wait for the timer's
 * next run, or after SIGTERM. Returns a negative errno with *e if the journal cannot be locked or read.
 * Requires r->ops. */
[[nodiscard]] int loop_service(struct runner *r, struct error *e);

enum loop_result {
        LOOP_CONTINUE,
        LOOP_DONE,  /* the requested step has started, or the service may exit */
        LOOP_RETRY, /* only from a request: show *e as the reason for waiting, and run another round soon */
};
/* Called after each round. Returns an enum loop_result, or a negative errno with *e set if the step will not
 * start. */
typedef int (*request_done_fn)(struct runner *r, const struct lock_action *a, enum lock_result result,
                               struct error *e);

/* Runs rounds until `over` ends them or a signal arrives. Returns 0 if the step has started; the
 * caller then starts the service, which releases the maintenance lock. On failure, releases the
 * maintenance lock and returns a negative value with *e set. The file lock is released in both cases. */
[[nodiscard]] int loop_request(struct runner *r, request_done_fn over, struct error *e);

#endif
