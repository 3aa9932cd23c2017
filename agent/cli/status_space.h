/* How full etcd is, in `triarch status`. */
#ifndef AGENT_CLI_STATUS_SPACE_H
#define AGENT_CLI_STATUS_SPACE_H

#include <jansson.h>
#include <stdio.h>

/* Adds what only root can ask etcd to the agent's report, which has "etcdMembers" by now: "etcdFull", and in
 * "etcdSpace" the other members where agents do not speak with one another. */
void status_space_add(json_t *report, const char *config_file);
/* Pure. */
void status_space_text(FILE *f, const json_t *report);

#endif
