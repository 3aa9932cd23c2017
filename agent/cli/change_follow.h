/* The progress of a rollout, for `triarch status` and for the command that started the rollout and waits
 * for it. */
#ifndef AGENT_CLI_CHANGE_FOLLOW_H
#define AGENT_CLI_CHANGE_FOLLOW_H

#include "agent/rollout/session.h"

/* Returns the rollout's status:
 *
 *      {"proven": 3, "wanted": 4 or null, "kind", "stage", "back", "passed", "master", "step", "why",
 *       "result", "refuted": {"node", "why"} or null, "notes"}
 *
 * "master" is the master that the rollout is waiting for; "step" and "why" are reported by that master. */
json_t *change_status_json(const struct session *s);
/* Returns the same object for `triarch status`, or JSON null if the record is missing or cannot be read. */
json_t *change_status_of(const char *config_file);
/* Prints the status, starting each line with `label`. Prints nothing for JSON null. */
void change_status_text(FILE *f, const char *label, const json_t *status);

/* Prints each step until the rollout in s->declared finishes, halts, or stops because of --hold. Returns 0
 * if the rollout reached the requested state. Terminating this process does not stop the rollout. */
int change_follow(struct session *s, struct error *e);

#endif
