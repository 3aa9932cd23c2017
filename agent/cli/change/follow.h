/* The progress of a rollout, for the command that started it and waits for it. */
#ifndef AGENT_CLI_CHANGE_FOLLOW_H
#define AGENT_CLI_CHANGE_FOLLOW_H

#include "agent/cli/common/reporter.h"
#include "agent/lifecycle/rollout/control/rollout_status.h"

/* Reports the progress until the rollout in s->record finishes, halts, or stops because of --hold. Returns
 * 0 if the rollout reached the requested state. Terminating this process does not stop the rollout. */
[[nodiscard]] int change_follow(struct session *s, struct reporter *r, struct error *e);

#endif
