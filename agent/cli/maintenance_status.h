/* The `triarch upkeep status` command: the maintenance state that the masters publish in etcd, as JSON and
 * as text. */
#ifndef AGENT_CLI_MAINTENANCE_STATUS_H
#define AGENT_CLI_MAINTENANCE_STATUS_H

#include "agent/base/config/settings.h"
#include <jansson.h>

/* Returns the status in *ret, which the caller owns:
 *
 *     {"paused", "turn": {"node", "step", "stops", "since", "held"} or null, "refuted": [...],
 *      "masters": [{"name", "phase", "change", "why", "since", "gapMs", "due": [{"what", "at"}],
 *                   "done": [{"change", "outcome", "began", "ended", "gapMs"}],
 *                   "certificates": {"due", "renewed", "count", "refused": [{"name", "why"}],
 *                                    "held": [{"name", "by", "until"}]}}],
 *      "etcdFull": {"why"} or null}
 *
 * Times are in RFC 3339 format. Values that were not measured are null. */
int maintenance_status_json(const struct config *c, json_t **ret, struct error *e);
/* Queries the status and prints it to standard output. */
int maintenance_status_print(const struct config *c, bool json, bool watch, struct error *e);
/* Prints the status as text. Uses only `status`. */
void maintenance_status_text(FILE *f, const json_t *status);

#endif
