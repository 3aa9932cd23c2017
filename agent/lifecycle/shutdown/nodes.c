#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include <errno.h>

static bool is_general(const json_t *spec) {
        const json_t *taint;
        size_t i;

        json_array_foreach(json_object_get(spec, "taints"), i, taint) {
                const char *key = json_text(taint, "key");
                const bool temporary =
                        !strcmp(key, SHUTDOWN_TAINT) || strstr(key, "node.kubernetes.io/") == key;

                if (!temporary && strcmp(json_text(taint, "effect"), "PreferNoSchedule") != 0)
                        return false;
        }
        return !json_flag(spec, "unschedulable");
}

struct shutdown_node shutdown_node_of(const json_t *object) {
        const json_t *taints = json_at(object, "spec", "taints");
        const json_t *own = json_find(taints, "key", SHUTDOWN_TAINT);

        return (struct shutdown_node){
                .object = object,
                .name = json_text(json_object_get(object, "metadata"), "name"),
                .boot = json_text(json_at(object, "status", "nodeInfo"), "bootID"),
                .taint = own ? json_text(own, "value") : NULL,
                .ready = !strcmp(json_text(kube_condition(object, "Ready"), "status"), "True") &&
                         !json_find(taints, "key", "node.kubernetes.io/not-ready") &&
                         !json_find(taints, "key", "node.kubernetes.io/unreachable"),
                .general = is_general(json_object_get(object, "spec")),
        };
}

int shutdown_nodes_list(struct kube *k, json_t **ret, struct error *e) {
        static const struct kube_query q = {
                .ref = { "v1", "Node" },
                .fields = "metadata{name resourceVersion} spec{unschedulable taints} "
                          "status{nodeInfo{bootID} conditions{type status}}",
        };

        return kube_query_list(k, &q, ret, e);
}

int shutdown_node_taint(struct kube *k, const struct shutdown_node *node, const char *value,
                        struct error *e) {
        CLEANUP(jread_decref) json_t *taints = json_array(), *patch = NULL;
        json_t *taint;
        size_t i;
        int r = 0;

        if (value && node->taint && !strcmp(value, node->taint))
                return 0;
        json_array_foreach(json_at(node->object, "spec", "taints"), i, taint) {
                if (strcmp(json_text(taint, "key"), SHUTDOWN_TAINT) != 0)
                        r |= json_array_append(taints, taint);
        }
        if (value)
                r |= json_array_append_new(taints, json_pack("{s:s, s:s, s:s}", "key", SHUTDOWN_TAINT,
                                                             "value", value, "effect", "NoSchedule"));
        patch = json_pack("{s:{s:O}, s:{s:O}}", "metadata", "resourceVersion",
                          json_at(node->object, "metadata", "resourceVersion"), "spec", "taints", taints);
        if (r < 0 || !patch)
                return error_memory(e);
        r = kube_patch(k, &(struct kube_ref){ "v1", "Node", NULL, node->name }, KUBE_PATCH_MERGE, patch, NULL,
                       e);
        return r == -ENOENT ? 0 : r;
}

struct shutdown_census shutdown_census_of(const json_t *nodes) {
        struct shutdown_census census = { 0 };
        const json_t *object;
        size_t i;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                census.tainted += node.taint != NULL;
                census.general_released += node.general && node.ready && !node.taint;
                if (!node.taint || !*node.taint)
                        continue;
                census.expected++;
                census.general_expected += node.general;
                if (!node.ready || !strcmp(node.boot, node.taint))
                        continue;
                census.returned++;
                census.general_returned += node.general;
        }
        return census;
}
