/* The main loop of a master's service that retries forever and follows changes of config.yaml. */
#ifndef AGENT_CONFIG_SERVICE_LOOP_H
#define AGENT_CONFIG_SERVICE_LOOP_H

#include "agent/base/config/settings.h"

enum { SERVICE_LOOP_EXIT = -1 };
/* Serves with one configuration. Returns the pause before the next call in ms, or SERVICE_LOOP_EXIT. */
typedef int (*service_loop_fn)(struct config *c, void *userdata, struct error *e);
/* Loads the configuration before each call, and fails only if it cannot. Returns 0 if it has no cluster. */
[[nodiscard]] int service_loop_run(service_loop_fn attempt, void *userdata, struct error *e);

#endif
