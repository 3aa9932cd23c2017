#include "agent/base/config/validate.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/warner.h"
#include <errno.h>

int config_parse_any(const char *text, size_t size, const char *name,
                     void (*warn)(void *userdata, const char *text), void *userdata, struct config **ret,
                     struct error *e) {
        const struct config_flags agent = { .join_alone = true, .any_address = true, .judge = true };
        const struct config_flags init = { .cluster = true, .any_address = true };
        const struct warner w = { warn, userdata };
        CLEANUP(config_freep) struct config *cluster = NULL;
        struct error agent_error;
        bool needs_cluster;
        int r = config_parse(text, size, name, &init, &cluster, e);

        if (cluster && cluster->witness)
                config_warn(&w, "this file is for a witness, so " CONFIG_INIT_REJECTS);
        if (config_parse_detailed(text, size, name, &agent, ret, &needs_cluster, &agent_error) == 0) {
                if (r == -EINVAL && (*ret)->vips.n > 0)
                        config_warn(
                                &w,
                                "this file is valid only for an agent without a cluster. " CONFIG_INIT_REJECTS
                                ": %s",
                                e->message);
                if (r == 0 && !(*ret)->cluster) /* config_warnings() will not know about init */
                        config_warn_ports(&w, cluster);
                return 0;
        }
        if (r == 0) {
                config_warn(&w,
                            "this file is valid only for `triarch init`. An agent without a cluster would "
                            "reject it: %s",
                            agent_error.message);
                *ret = TAKE_PTR(cluster);
        } else if (strcmp(e->message, agent_error.message) != 0 && !needs_cluster)
                config_warn(&w,
                            "the error below applies to `triarch init`. An agent without a cluster would "
                            "report: %s",
                            agent_error.message);
        return r;
}
