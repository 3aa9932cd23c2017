/* The part of `triarch status` about a cluster shutdown. */
#ifndef AGENT_CLI_STATUS_SHUTDOWN_H
#define AGENT_CLI_STATUS_SHUTDOWN_H

#include "agent/base/config/settings.h"
#include <jansson.h>
#include <stdio.h>

/* Returns {"state": WORD, "nodes": N, "restarted": N}, or JSON null if no shutdown is known. The numbers are
 * 0 if the API server does not respond. */
json_t *status_shutdown_json(const struct config *c);
/* Prints one line for such an object, and nothing for any other value. */
void status_shutdown_text(FILE *f, const json_t *shutdown);

#endif
