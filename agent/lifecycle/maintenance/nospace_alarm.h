/* The NOSPACE alarm, as seen by programs other than the one that clears it. Nothing can be published
 * through etcd during the alarm, so the reason why automatic maintenance is waiting is stored in
 * UPKEEP_DIR/full.json: {"why": TEXT}. Blocking. */
#ifndef AGENT_MAINTENANCE_NOSPACE_ALARM_H
#define AGENT_MAINTENANCE_NOSPACE_ALARM_H

#include "agent/base/clients/kept_connection.h"
#include "agent/base/config/settings.h"
#include <jansson.h>

/* Starts triarch-upkeep.service during the alarm, because its timer fires only hourly. May be called
 * often: it queries etcd only when *next_us (initially 0) has been reached. */
void nospace_alarm_wake(const struct config *c, struct kept_connection *kept, uint64_t *next_us);

/* Stores the reason. `why` is NULL if there is no alarm. */
void nospace_alarm_note(const char *why);
/* Returns a new reference to {"why": TEXT}, or JSON null if there is no alarm, etcd is external, or this
 * user cannot query it. */
json_t *nospace_alarm_json(const struct config *c);

#endif
