/* The steps of `triarch cluster shutdown`. They block, and print their progress and warnings.
 *
 * A battery may be running out, so no step waits without a limit, and neither a failed snapshot nor a held
 * maintenance lock keeps the applications from stopping. The lock is not acquired, because its budget forbids
 * what a shutdown does. Several masters may run the command at the same time. */
#ifndef AGENT_SHUTDOWN_STOP_H
#define AGENT_SHUTDOWN_STOP_H

#include "agent/base/common/error.h"
#include "agent/base/config/settings.h"

/* Prints a warning if a rollout is in progress. shutdown_stop() does so too. */
void shutdown_warn_about_rollout(const struct config *c);
/* Returns 0 if the snapshot is saved and the applications have stopped, or a negative errno with *e. An error
 * undoes nothing. The requests that are in progress at the timeout can add a few seconds. */
[[nodiscard]] int shutdown_stop(const struct config *c, uint64_t timeout_us, struct error *e);
/* Lets the applications start again. Returns 0, also if the cluster is not shut down. */
[[nodiscard]] int shutdown_cancel(const struct config *c, uint64_t timeout_us, struct error *e);

#endif
