/* The check for extra arguments that conflict with the rest of the configuration. An error points to the
 * position of the argument. */
#include "agent/base/common/lookalike.h"
#include "agent/base/config/effective.h"
#include "agent/base/config/fields.h"

static bool is_last(const struct name_values *args, size_t i) {
        for (size_t j = i + 1; j < args->n; j++)
                if (!strcmp(args->items[i].name, args->items[j].name))
                        return false;
        return true;
}

/* Detects lookalike characters, which no component interprets as the ASCII characters that they resemble. */
static bool has_lookalike(const struct name_value *a) {
        char unused[80];

        return lookalike_find(a->value, strlen(a->value), unused, sizeof unused) ||
               lookalike_find(a->name, strlen(a->name), unused, sizeof unused);
}

int config_check_arguments(struct config_reader *r) {
        const struct config *c = r->c;
        const struct {
                const struct name_values *args;
                enum config_part part;
                const char *name;
        } lists[] = {
                { &c->api_server.extra_args, PART_API_SERVER, "apiServer.extraArgs" },
                { &c->controller_manager.extra_args, PART_CONTROLLER_MANAGER, "controllerManager.extraArgs" },
                { &c->scheduler.extra_args, PART_SCHEDULER, "scheduler.extraArgs" },
                { &c->etcd.extra_args, PART_ETCD, "etcd.local.extraArgs" },
                { &c->kubelet_extra_args, PART_KUBELET, "nodeRegistration.kubeletExtraArgs" },
        };
        char why[CONTRADICTION_SIZE];

        for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
                for (size_t i = 0; i < lists[l].args->n; i++) {
                        const struct name_value *a = &lists[l].args->items[i];

                        if (has_lookalike(a))
                                return config_blame(r, BLAME(&a->value, &a->name),
                                                    "%s: \"%s=%s\" contains an invalid character",
                                                    lists[l].name, a->name, a->value);
                        if (is_last(lists[l].args, i) &&
                            config_contradicts(c, lists[l].part, a->name, a->value, false, why))
                                return config_blame(r, BLAME(&a->value, &a->name), "%s: %s", lists[l].name,
                                                    why);
                }
        return 0;
}
