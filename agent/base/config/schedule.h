/* The effect of `init --schedule-on-masters` on a configuration. */
#ifndef AGENT_CONFIG_SCHEDULE_H
#define AGENT_CONFIG_SCHEDULE_H

#include "agent/base/config/settings.h"

/* Removes the control plane taint from nodeRegistration.taints, and keeps any other taint. */
void config_schedule_on_masters(struct config *c);

#endif
