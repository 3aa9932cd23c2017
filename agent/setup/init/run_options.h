/* The settings that only steer one run of init or join: ignorePreflightErrors, skipPhases, timeouts,
 * imagePullPolicy and imagePullSerial. They are stored with the configuration, but a repeated command may
 * change them and still describes the same cluster. Pure. */
#ifndef AGENT_INIT_RUN_OPTIONS_H
#define AGENT_INIT_RUN_OPTIONS_H

#include "agent/base/config/settings.h"

/* Renders `c` as config_render() does, but with the run options of `from`. Returns 0 or -ENOMEM. */
int run_options_render(const struct config *c, const struct config *from, char **ret, size_t *ret_size);
/* Tells whether two configurations are equal apart from their run options. False if out of memory. */
bool run_options_same_cluster(const struct config *a, const struct config *b);
/* Tells whether an entry of skipPhases leaves a part of the host or the container runtime to the operator.
 * Rollouts respect such an entry in the stored configuration. */
bool run_options_skip_lasts(const char *entry);
/* Tells whether skipPhases has exactly this entry. */
bool run_options_skips(const struct config *c, const char *entry);

#endif
