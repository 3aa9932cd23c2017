/* The `triarch maintenance status` command: the maintenance state that the masters publish in etcd, as JSON
 * and as text. */
#ifndef AGENT_CLI_OPERATE_MAINTENANCE_STATUS_H
#define AGENT_CLI_OPERATE_MAINTENANCE_STATUS_H

#include "agent/base/config/settings.h"

/* Queries the status and prints it to standard output. docs/reference/json.md describes the JSON. */
[[nodiscard]] int maintenance_status_print(const struct config *c, bool json, struct error *e);

#endif
