/* The progress of a rollout, for `triarch status` and for the command that started the rollout and waits
 * for it. */
#ifndef AGENT_CLI_CHANGE_FOLLOW_H
#define AGENT_CLI_CHANGE_FOLLOW_H

#include "agent/cli/common/reporter.h"
#include "agent/lifecycle/rollout/control/rollout_status.h"

/* Prints the result of rollout_status_json(), starting each line with `label`. Prints nothing for JSON null.
 */
void change_status_text(FILE *f, const char *label, const json_t *status);

/* Reports the progress until the rollout in s->record finishes, halts, or stops because of --hold. Returns
 * 0 if the rollout reached the requested state. Terminating this process does not stop the rollout. */
int change_follow(struct session *s, struct reporter *r, struct error *e);

#endif
