/* triarch-watch.service: watches etcd for changes that concern this master. It answers preview questions
 * itself, and starts triarch-upkeep.service when this master is next in a rollout. It changes no files. */
#ifndef AGENT_ROLLOUT_WATCH_H
#define AGENT_ROLLOUT_WATCH_H

#include "agent/state/generation/record.h"

/* While this key exists, the watcher keeps this unit running (agent/lifecycle/adopt/finish_record.h). */
#define WATCH_ADOPTION_KEY DECLARED_PREFIX "adoption"
#define UNIT_ADOPT         "triarch-adopt.service"

/* Runs the service. Returns only if there is no cluster (0), or if the configuration cannot be read. */
int watch_run(struct error *e);

#endif
