/* `triarch upkeep status`: what the masters tell in etcd about their upkeep, as JSON and as text. */
#ifndef AGENT_CLI_UPKEEP_STATUS_H
#define AGENT_CLI_UPKEEP_STATUS_H

#include "agent/config/settings.h"
#include <jansson.h>

/* {"paused", "turn": {"node", "step", "stops", "since", "held"} or null, "refuted": [...], "masters":
 * [{"name", "phase", "change", "why", "since", "gapMs", "due": [{"what", "at"}], "done": [{"change",
 * "outcome", "began", "ended", "gapMs"}], "certificates": {"due", "renewed", "count", "refused": [{"name",
 * "why"}], "held": [{"name", "by", "until"}]}}], "etcdFull": {"why"} or null}: times as RFC 3339, what was
 * not measured as null. The caller's.
 */
int upkeep_status_json(const struct config *c, json_t **ret, struct error *e);
/* Prints it. */
int upkeep_status_print(const struct config *c, bool json, struct error *e);
/* Pure. */
void upkeep_status_text(FILE *f, const json_t *status);

#endif
