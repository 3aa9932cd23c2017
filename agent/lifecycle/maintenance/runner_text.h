/* Messages about the runner's actions: why it waits, and what it has done. */
#ifndef AGENT_MAINTENANCE_RUNNER_TEXT_H
#define AGENT_MAINTENANCE_RUNNER_TEXT_H

#include "agent/lifecycle/maintenance/runner.h"

/* Formats the reason for waiting, with the probe's details about the machine that is being waited for. */
void runner_text_why(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* Formats what a successful action did to free space in etcd, and queries etcd for the new size. Returns
 * false if the action was of another kind. */
bool runner_text_action(const struct runner *r, const struct lock_action *a, char *out, size_t size);
/* Returns whether `a` waits for the same reason as the action that was last reported (*said), then copies
 * `a` to *said. Details such as the milliseconds of a timeout are ignored. */
bool runner_text_repeats(struct lock_action *said, const struct lock_action *a);

#endif
