#include "agent/failover/nodes/restore.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/jread.h"
#include "agent/failover/nodes/withdraw.h"
#include <errno.h>

static bool holds(const json_t *object, const char *condition) {
        return !strcmp(json_text(kube_condition(object, condition), "status"), "True");
}

/* Follows the kubelet's rule, with its reasons. */
static struct readiness readiness_of(const json_t *pod) {
        const json_t *gate;
        size_t i;

        if (!holds(pod, "ContainersReady"))
                return (struct readiness){ "False", "ContainersNotReady", NULL };
        json_array_foreach(json_at(pod, "spec", "readinessGates"), i, gate) {
                if (!holds(pod, json_text(gate, "conditionType")))
                        return (struct readiness){ "False", "ReadinessGatesNotReady", NULL };
        }
        return (struct readiness){ "True", NULL, NULL };
}

/* Returns the number of changed pods. A pod that admission rejects does not keep the others marked. */
static int unmark(struct kube *k, const json_t *pods, struct error *e) {
        int changed = 0, failure = 0;

        for (size_t i = 0; i < json_array_size(pods) && !admission_api_is_down(failure, e); i++) {
                const json_t *pod = json_array_get(pods, i);
                int r;

                if (strcmp(json_text(kube_condition(pod, "Ready"), "reason"), LOSS_REASON) != 0 ||
                    holds(pod, "Ready"))
                        continue;
                if ((r = pod_set_readiness(k, pod, readiness_of(pod), e)) < 0)
                        failure = r;
                changed++;
        }
        return failure < 0 ? failure : changed;
}

int restore_pods(struct kube *k, const struct cached_node *node, struct error *e) {
        CLEANUP(jread_decref) json_t *pods = NULL, *patch = NULL;
        int changed, r = kube_list_pods(k, node->name, &pods, e);

        if (r < 0)
                return r;
        if ((changed = unmark(k, pods, e)) < 0)
                return changed;
        patch = json_pack("{s:{s:s, s:{s:n}}}", "metadata", "resourceVersion", node->version, "annotations",
                          LOSS_RECORD);
        r = patch ? kube_patch_status(k, &(struct kube_ref){ "v1", "Node", NULL, node->name }, patch, e)
                  : error_memory(e);
        return r < 0 ? r : changed;
}

static bool is_clean(const json_t *node, const json_t *pods) {
        const json_t *item;
        size_t i;

        json_array_foreach(pods, i, item) {
                if (json_at(item, "metadata", "deletionTimestamp"))
                        return false;
        }
        json_array_foreach(json_at(node, "status", "volumesInUse"), i, item) {
                if (json_is_string(item) &&
                    !json_find(json_at(node, "status", "volumesAttached"), "name", json_string_value(item)))
                        return false;
        }
        return true;
}

int restore_service(struct kube *k, const char *node, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, node };
        CLEANUP(jread_decref) json_t *object = NULL, *pods = NULL, *patch = NULL;
        json_t *taints;
        int r;

        if ((r = kube_get(k, &ref, &object, e)) < 0 || (r = kube_list_pods(k, node, &pods, e)) < 0)
                return r;
        if (!kube_string(object, "metadata", "annotations", OUT_OF_SERVICE_MARK, NULL))
                return 0;
        if (!is_clean(object, pods))
                return error_file(e, -EINPROGRESS, NULL,
                                  "%s still has a terminating pod, or uses a detached volume", node);
        taints = json_at(object, "spec", "taints");
        for (size_t i = json_array_size(taints); i-- > 0;)
                if (!strcmp(json_text(json_array_get(taints, i), "key"), OUT_OF_SERVICE_TAINT))
                        json_array_remove(taints, i);
        patch = json_pack("{s:{s:O, s:{s:n}}, s:{s:O?}}", "metadata", "resourceVersion",
                          json_at(object, "metadata", "resourceVersion"), "annotations", OUT_OF_SERVICE_MARK,
                          "spec", "taints", taints);
        r = patch ? kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
        return r < 0 ? r : 1;
}
