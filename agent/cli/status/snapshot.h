/* The age of this machine's latest snapshot, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_SNAPSHOT_H
#define AGENT_CLI_STATUS_SNAPSHOT_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Returns {"file", "ageSeconds"} for the newest daily snapshot; both are null if there is none yet.
 * Returns JSON null if this machine takes no snapshots, or if this user may not list them. */
json_t *status_snapshot_json(const struct config *c);
/* Returns whether that snapshot is more than two days old. */
bool status_snapshot_is_overdue(const json_t *snapshot);
void status_snapshot_text(FILE *f, const json_t *snapshot);

#endif
