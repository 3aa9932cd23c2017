/* `triarch maintenance run` and `triarch maintenance begin`: the operator's work under the lock. */
#ifndef AGENT_CLI_OPERATE_MAINTENANCE_WORK_H
#define AGENT_CLI_OPERATE_MAINTENANCE_WORK_H

#include "agent/base/config/settings.h"

struct maintenance {
        const struct config *config;
        const char *node;
        int64_t application_timeout_us;
        bool again, json, drain, no_eviction, watch, force, ignore_clock;
        char **command; /* the arguments after "--", or NULL */
};

/* Both return the exit status, or a negative value with *e. */
[[nodiscard]] int maintenance_run(const struct maintenance *m, struct error *e);
[[nodiscard]] int maintenance_begin(const struct maintenance *m, struct error *e);

#endif
