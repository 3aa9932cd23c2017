/* How far a change is, for `status`, and for who has begun it and waits. */
#ifndef AGENT_CLI_CHANGE_FOLLOW_H
#define AGENT_CLI_CHANGE_FOLLOW_H

#include "agent/rollout/session.h"

/* {"proven": 3, "wanted": 4 or null, "kind", "stage", "back", "passed", "master", "step", "why", "result",
 *  "refuted": {"node", "why"} or null, "notes"}. "master" is waited for, and says "step" and "why". */
json_t *change_status_json(const struct session *s);
/* The same for `triarch status`; null where there is no record, or it cannot be read. */
json_t *change_status_of(const char *config_file);
/* Lines that begin with `label`. Nothing of null. */
void change_status_text(FILE *f, const char *label, const json_t *status);

/* Tells each step until the change of s->declared ends, halts or holds. 0: it has come where it was sent. To
 * end this program does not end the change. */
int change_follow(struct session *s, struct error *e);

#endif
