/* The part of `triarch status` about damaged etcd data. */
#ifndef AGENT_CLI_STATUS_REPAIR_H
#define AGENT_CLI_STATUS_REPAIR_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Returns {"state", "node", "problem", "advice"} for this master's damaged member, or else for a failed
 * master whose member does not respond; otherwise JSON null. `report` has its etcdMembers. Blocks for a few
 * seconds. */
json_t *status_repair_json(const json_t *report, struct config *c);
/* Prints that object. Returns true if it is about this master, so that its advice replaces any other. */
bool status_repair_text(FILE *f, const json_t *repair);

#endif
