/* The health of the add-ons, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_ADDONS_H
#define AGENT_CLI_STATUS_ADDONS_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Returns "addons" of docs/reference/json.md, or JSON null if the API server does not respond.
 * Sends no request unless the report's "capacity" shows that it has just responded. */
json_t *status_addons_json(const json_t *report, const struct config *c);
/* Returns the warning for the verdict, or NULL. */
const char *status_addons_warning(const json_t *addons);
/* Returns the number of NetworkPolicies that have no effect with flannel. */
int status_addons_ignored_policies(const json_t *addons);
/* Prints the add-ons that are not ready, or all of them if `always` is set. */
void status_addons_text(FILE *f, const json_t *addons, bool always);

#endif
