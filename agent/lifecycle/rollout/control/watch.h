/* triarch-watch.service: watches etcd for changes that concern this master. It answers preview questions
 * itself, and starts triarch-upkeep.service when this master is next in a rollout. It also runs the
 * health checks for which the agent has no credentials, and publishes their results in /run/triarch-watch. */
#ifndef AGENT_ROLLOUT_WATCH_H
#define AGENT_ROLLOUT_WATCH_H

#include "agent/lifecycle/rollout/core/session.h"

/* While SESSION_ADOPTION_KEY exists, the watcher keeps this unit running. */
#define UNIT_ADOPT "triarch-adopt.service"

/* Runs the service. Returns only if there is no cluster (0), or if the configuration cannot be read. */
[[nodiscard]] int watch_run(struct error *e);

#endif
