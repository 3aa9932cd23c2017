/* Comparison of the VIP's member list with etcd's voting members, and detection of quorum loss. The two
 * sets should be equal except for a few seconds during a membership change. Otherwise, a single failure
 * can cost one of them its quorum but not the other. */
#ifndef AGENT_CLI_STATUS_VOTERS_H
#define AGENT_CLI_STATUS_VOTERS_H

#include "agent/base/clients/etcd.h"
#include <jansson.h>
#include <stdio.h>

/* Returns {"etcdOnly": [names], "addressOnly": [names], "minority": boolean}. Members are matched by IP
 * address. `listed` is "members" in the agent's report. With "minority", the local etcd is the suspect. */
json_t *status_voters_json(const struct etcd_members *members, const json_t *listed);
/* Prints a line for each of the two lists that is not empty. Tolerates missing fields. */
void status_voters_text(FILE *f, const json_t *voters);

/* Returns how many of the report's members this agent can reach, itself included. */
size_t status_voters_reachable(const json_t *report);
/* Returns whether the agent's report shows that the masters have lost quorum. */
bool status_quorum_lost(const json_t *report);

#endif
