/* Helpers shared by `triarch maintenance` and `triarch upkeep`. */
#ifndef AGENT_CLI_UPKEEP_COMMON_H
#define AGENT_CLI_UPKEEP_COMMON_H

#include "agent/maintenance/runner.h"

/* Loads this master's configuration. Requires root. Returns -ENOENT if the machine does not run
 * Kubernetes. */
int upkeep_config(struct config **ret, struct error *e);
/* Calls runner_init() and attaches the step callbacks for rollouts. */
int upkeep_runner(struct runner *r, struct error *e);
/* Formats the reason for waiting, with the probe's details about the machine that is being waited for. */
void upkeep_why_text(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* Formats what a successful action did to free space in etcd, and queries etcd for the new size. Returns
 * false if the action was of another kind. */
bool upkeep_action_text(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* Returns whether `a` waits for the same reason as the action that was last reported (*said), then copies
 * `a` to *said. Details such as the milliseconds of a timeout are ignored. */
bool upkeep_same_why(struct lock_action *said, const struct lock_action *a);
/* Starts triarch-upkeep.service, which completes any unfinished step on this machine and exits. If it
 * cannot be started, *e says why, and its timer starts it within an hour. */
int upkeep_start_service(struct error *e);

#endif
