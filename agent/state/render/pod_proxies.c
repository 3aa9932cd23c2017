/* The proxy variables of a static pod that already runs. */
#include "agent/state/render/values.h"
#include <strings.h>

size_t render_pod_proxies(const struct static_pod *pod, const struct config *c, struct tmpl_pair out[],
                          size_t max) {
        static const char suffix[] = "_proxy";
        const struct ynode *list = ynode_get(pod->container, "env");
        size_t n = 0;

        for (size_t i = 0; list && list->kind == YNODE_LIST && i < list->n && n < max; i++) {
                const char *name = ynode_text(list->items[i], "name");
                size_t length = strlen(name);

                if (length >= strlen(suffix) && !strcasecmp(name + length - strlen(suffix), suffix) &&
                    !config_argument(&c->api_server.extra_envs, name))
                        out[n++] = (struct tmpl_pair){ name, ynode_text(list->items[i], "value") };
        }
        return n;
}
