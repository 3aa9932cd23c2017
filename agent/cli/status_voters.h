/* Whether the virtual address's members are etcd's voters, as they should be but for the seconds of a change:
 * else one death may take away the one and not the other. */
#ifndef AGENT_CLI_STATUS_VOTERS_H
#define AGENT_CLI_STATUS_VOTERS_H

#include "agent/clients/etcd.h"
#include <jansson.h>
#include <stdio.h>

/* {"etcdOnly": [names], "addressOnly": [names]}, told apart by address; `listed`: "members" of the agent's
 * report. */
json_t *status_voters_json(const struct etcd_members *members, const json_t *listed);
/* A line for each of them that is not empty; reads leniently. */
void status_voters_text(FILE *f, const json_t *voters);

/* Returns how many of the report's members this agent can reach, itself included. */
size_t status_voters_reachable(const json_t *report);
/* Tells whether the agent's report shows that the masters have lost their quorum. */
bool status_quorum_lost(const json_t *report);
/* Prints that finding and the way out of it, or nothing. */
void status_quorum_text(FILE *f, const json_t *report);

#endif
