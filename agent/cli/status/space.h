/* The space usage of etcd, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_SPACE_H
#define AGENT_CLI_STATUS_SPACE_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Adds data that only root can query from etcd to the agent's report, which must already contain
 * "etcdMembers". Sets "etcdFull". If the agents do not exchange status with each other, also adds the
 * other members to "etcdSpace". */
void status_space_add(json_t *report, const struct config *c);
/* Returns whether a member is close to its quota. */
bool status_space_is_low(const json_t *report);
/* Prints the space usage and any alarm or warning. If there is neither, prints nothing unless `always` is
 * set. Uses only `report`. */
void status_space_text(FILE *f, const json_t *report, bool always);

#endif
