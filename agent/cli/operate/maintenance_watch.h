/* `triarch maintenance status --watch`. */
#ifndef AGENT_CLI_OPERATE_MAINTENANCE_WATCH_H
#define AGENT_CLI_OPERATE_MAINTENANCE_WATCH_H

#include "agent/base/common/error.h"
#include <stdbool.h>

/* Reports the progress of a rollout, or else that of the master that holds the maintenance lock, until it
 * is over. Fails if the rollout fails, or if the holder is halted. */
int maintenance_status_watch(bool json, struct error *e);

#endif
