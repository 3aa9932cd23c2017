/* The alarm NOSPACE, for others than who heals it. Nothing can be told through etcd meanwhile, so what upkeep
 * waits for is in UPKEEP_DIR/full.json: {"why": TEXT}. Blocking. */
#ifndef AGENT_MAINTENANCE_NOSPACE_ALARM_H
#define AGENT_MAINTENANCE_NOSPACE_ALARM_H

#include "agent/config/settings.h"
#include <jansson.h>

/* Under the alarm it starts triarch-upkeep.service, whose timer comes only each hour. May be called often: it
 * asks etcd when *next_us (0 at first) has come. */
void nospace_alarm_wake(const struct config *c, uint64_t *next_us);

/* why NULL: there is no alarm. */
void nospace_alarm_note(const char *why);
/* {"why": TEXT}; null: no alarm, an external etcd, or this user cannot ask. A new reference. */
json_t *nospace_alarm_json(const struct config *c);

#endif
