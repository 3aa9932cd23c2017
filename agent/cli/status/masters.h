/* The masters as `triarch status` sees them: the VIP's members and etcd's members, merged into one list. */
#ifndef AGENT_CLI_STATUS_MASTERS_H
#define AGENT_CLI_STATUS_MASTERS_H

#include "agent/failover/health/verdict.h"
#include <jansson.h>
#include <stdio.h>

/* Fills *ret from the object that `triarch status -o json` prints, and borrows its strings. Tolerates
 * missing fields. */
void status_masters_read(const json_t *report, bool external_etcd, struct status_cluster *ret);
/* Prints the table of masters. `report` is the object from which *c was read. */
void status_masters_text(FILE *f, const struct status_cluster *c, const json_t *report);

#endif
