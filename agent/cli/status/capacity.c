#include "agent/cli/status/capacity.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/capacity.h"

#define MANUAL "/usr/share/doc/triarch/docs/operations/large-clusters.md"

/* `status` must stay fast in an outage. */
static bool may_respond(const json_t *report) {
        const json_t *check;
        size_t i;

        json_array_foreach(json_object_get(report, "checks"), i, check) {
                const char *name = json_text(check, "name");

                if ((!strcmp(name, "apiServer") || !strcmp(name, "etcd")) &&
                    strcmp(json_text(check, "last"), "ok") != 0)
                        return false;
        }
        return !json_is_true(json_object_get(report, "quorumLost"));
}

json_t *status_capacity_json(const json_t *report, const struct config *c) {
        struct capacity x;
        struct error e;
        json_t *defaults;

        if (!may_respond(report) || c->witness || capacity_read(c, &x, &e) < 0)
                return json_null();
        defaults = json_array();
        for (size_t i = 0; i < x.n_defaults; i++)
                json_array_append_new(defaults, json_string(x.defaults[i]));
        return json_pack("{s:I, s:o, s:b, s:o}", "nodes", (json_int_t)x.nodes, "maxNodes",
                         x.max_nodes == UINT_MAX ? json_null() : json_integer(x.max_nodes), "podNetworkLow",
                         x.pod_network_low, "defaultLimits", defaults);
}

const char *status_capacity_warning(const json_t *capacity) {
        if (json_is_true(json_object_get(capacity, "podNetworkLow")))
                return "the pod network is running out of node ranges";
        return json_array_size(json_object_get(capacity, "defaultLimits"))
                       ? "a large cluster runs with default limits"
                       : NULL;
}

void status_capacity_text(FILE *f, const json_t *capacity, bool always) {
        const json_t *defaults = json_object_get(capacity, "defaultLimits");
        long long nodes = json_integer_value(json_object_get(capacity, "nodes"));
        long long most = json_integer_value(json_object_get(capacity, "maxNodes"));

        if (!json_is_object(capacity) || (!always && !status_capacity_warning(capacity)))
                return;
        fprintf(f, "nodes    %lld", nodes);
        if (most)
                fprintf(f, "; the pod network has ranges for %lld", most);
        fputc('\n', f);
        if (json_is_true(json_object_get(capacity, "podNetworkLow"))) {
                if (nodes < most)
                        fprintf(f, "warning  only %lld more node%s can get a pod CIDR", most - nodes,
                                most - nodes == 1 ? "" : "s");
                else
                        fputs("warning  no further node can get a pod CIDR", f);
                fputs(", and the pod network cannot be enlarged. Delete unused Node objects, or plan a new "
                      "cluster\n",
                      f);
        }
        for (size_t i = 0; i < json_array_size(defaults); i++)
                fprintf(f, "%s%s", i ? ", " : "warning  default limits are in use for ",
                        json_string_value(json_array_get(defaults, i)) ?: "?");
        if (json_array_size(defaults))
                fputs(". Raise them with `triarch config apply`\n", f);
        if (status_capacity_warning(capacity))
                fputs("         See " MANUAL "\n", f);
}
