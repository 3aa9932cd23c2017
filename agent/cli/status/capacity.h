/* The size of the cluster and its limits, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_CAPACITY_H
#define AGENT_CLI_STATUS_CAPACITY_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Returns {"nodes", "maxNodes", "podNetworkLow", "defaultLimits"}. Returns JSON null if this user may not ask
 * the API server, or if the report shows that it would not respond. */
json_t *status_capacity_json(const json_t *report, const struct config *c);
/* Returns the warning for the verdict, or NULL. */
const char *status_capacity_warning(const json_t *capacity);
/* Prints the warnings and their remedies. Without a warning, prints nothing unless `always` is set. */
void status_capacity_text(FILE *f, const json_t *capacity, bool always);

#endif
