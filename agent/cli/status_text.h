/* Text output of the agent's report. Fields that are missing from a report are omitted. */
#ifndef AGENT_CLI_STATUS_TEXT_H
#define AGENT_CLI_STATUS_TEXT_H

#include <jansson.h>
#include <stdio.h>

/* Prints the whole report. `members` is the "etcdMembers" value of `triarch status -o json`, or NULL. */
void status_text(FILE *f, const json_t *report, const json_t *members);
/* Prints only the part about the VIP and its members or peers. */
void status_text_vip(FILE *f, const json_t *report);

#endif
