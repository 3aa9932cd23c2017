/* The file for `triarch join --config`. It contains exactly one JoinConfiguration, v1beta3 or v1beta4,
 * because all cluster-wide settings come from a master. */
#ifndef AGENT_CONFIG_JOIN_H
#define AGENT_CONFIG_JOIN_H

#include "agent/base/config/settings.h"

struct config_join {
        struct config *said; /* the values in the file, without defaults */
        char *overlay;       /* the file as v1beta4 without `discovery`; it is appended to the cluster's
                                configuration after CONFIG_JOIN_SEPARATOR and parsed with config_flags.join */
};

#define CONFIG_JOIN_SEPARATOR "\n---\n"

/* Loads the file. Returns 0, or a negative errno with *e filled and *ret zeroed. */
[[nodiscard]] int config_join_load(const char *file, struct config_join *ret, struct error *e);
[[nodiscard]] int config_join_parse(const char *text, size_t size, const char *name, struct config_join *ret,
                                    struct error *e);
void config_join_done(struct config_join *j);

#endif
