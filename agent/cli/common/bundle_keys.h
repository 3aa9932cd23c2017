/* The bundleKeys of the cluster that this machine belongs to. They apply to every bundle on a command line,
 * so that an outdated --config cannot bring back a key that was removed. */
#ifndef AGENT_CLI_COMMON_BUNDLE_KEYS_H
#define AGENT_CLI_COMMON_BUNDLE_KEYS_H

#include "agent/base/config/settings.h"

/* Loads the configuration that has the current keys: a master's own, or the last one that a worker received.
 * *ret is NULL outside a cluster. Returns 0, or a negative errno with *e. */
[[nodiscard]] int bundle_keys_config(const char *root, struct config **ret, struct error *e);

#endif
