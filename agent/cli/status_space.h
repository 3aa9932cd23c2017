/* The space usage of etcd, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_SPACE_H
#define AGENT_CLI_STATUS_SPACE_H

#include <jansson.h>
#include <stdio.h>

/* Adds data that only root can query from etcd to the agent's report, which must already contain
 * "etcdMembers". Sets "etcdFull". If the agents do not exchange status with each other, also adds the
 * other members to "etcdSpace". */
void status_space_add(json_t *report, const char *config_file);
/* Prints the space usage and any alarm or warning. Uses only `report`. */
void status_space_text(FILE *f, const json_t *report);

#endif
