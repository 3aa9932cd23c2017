/* triarch-watch.service: waits at etcd for what concerns this master. It answers questions itself, and starts
 * triarch-upkeep.service when it is this master's go. It changes no file. */
#ifndef AGENT_ROLLOUT_WATCH_H
#define AGENT_ROLLOUT_WATCH_H

#include "agent/base/error.h"

/* Returns only where there is no cluster (0), or no configuration that can be read. */
int watch_run(struct error *e);

#endif
