#include "agent/failover/nodes/restore.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/failover/nodes/out_of_service.h"
#include "agent/failover/nodes/withdraw.h"
#include <errno.h>

enum { WRITES_US = 2000000 }; /* in one call, during which this member sends no probe */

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

struct unmarking {
        struct kube *kube;
        int64_t spent_us; /* on successful writes, so that each call makes progress */
        int changed, failure;
        struct error *error;
};

static bool is_marked(const json_t *pod) {
        return !strcmp(json_text(kube_condition(pod, "Ready"), "reason"), LOSS_REASON) &&
               !holds(pod, "Ready");
}

/* A pod that admission rejects does not keep the others marked. */
static int unmark(void *userdata, const json_t *pod, bool deleted) {
        const int64_t begun_us = monotonic_us();
        struct unmarking *u = userdata;
        int r;

        if (deleted || admission_api_is_down(u->failure, u->error))
                return 0;
        if (u->spent_us > WRITES_US) {
                u->failure = error_file(u->error, -EBUSY, NULL, "more pods are left to restore");
                return 0;
        }
        if ((r = pod_set_readiness(u->kube, pod, readiness_of(pod), u->error)) < 0)
                u->failure = r;
        else
                u->spent_us += monotonic_us() - begun_us;
        u->changed++;
        return 0;
}

int restore_pods(struct kube *k, const struct cached_node *node, struct error *e) {
        const struct kube_query marked = {
                .ref = { .api_version = "v1", .kind = "Pod" },
                .node = node->name,
                .fields = "metadata{namespace name resourceVersion} spec{readinessGates} "
                          "status{conditions{type status reason}}",
                .keep = is_marked,
        };
        CLEANUP(jread_decref) json_t *patch = NULL;
        struct unmarking u = { .kube = k, .error = e };
        int r = kube_query_each(k, &marked, unmark, &u, NULL, e);

        if (r < 0 || u.failure < 0)
                return r < 0 ? r : u.failure;
        patch = json_pack("{s:{s:s, s:{s:n, s:n}}}", "metadata", "resourceVersion", node->version,
                          "annotations", LOSS_RECORD, LOSS_DEPARTURE);
        r = patch ? kube_patch_status(k, &(struct kube_ref){ "v1", "Node", NULL, node->name }, patch, e)
                  : error_memory(e);
        return r < 0 ? r : u.changed;
}

static int note_terminating(void *userdata, const json_t *pod, bool deleted) {
        *(bool *)userdata |= !deleted && json_at(pod, "metadata", "deletionTimestamp");
        return 0;
}

static bool uses_detached_volume(const json_t *node) {
        const json_t *item;
        size_t i;

        json_array_foreach(json_at(node, "status", "volumesInUse"), i, item) {
                if (json_is_string(item) &&
                    !json_find(json_at(node, "status", "volumesAttached"), "name", json_string_value(item)))
                        return true;
        }
        return false;
}

int restore_service(struct kube *k, const char *node, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, node };
        const struct kube_query pods = { .ref = { .api_version = "v1", .kind = "Pod" },
                                         .node = node,
                                         .fields = "metadata{deletionTimestamp}" };
        CLEANUP(jread_decref) json_t *object = NULL, *patch = NULL;
        bool terminating = false;
        json_t *taints;
        int r;

        if ((r = kube_get(k, &ref, &object, e)) < 0 || !out_of_service_is_ours(object))
                return r;
        if ((r = kube_query_each(k, &pods, note_terminating, &terminating, NULL, e)) < 0)
                return r;
        if (terminating || uses_detached_volume(object))
                return error_file(e, -EINPROGRESS, NULL,
                                  "%s still has a terminating pod, or uses a detached volume", node);
        taints = json_at(object, "spec", "taints");
        for (size_t i = json_array_size(taints); i-- > 0;)
                if (out_of_service_is_our_taint(json_array_get(taints, i)))
                        json_array_remove(taints, i);
        patch = json_pack("{s:{s:O, s:{s:n}}, s:{s:O?}}", "metadata", "resourceVersion",
                          json_at(object, "metadata", "resourceVersion"), "annotations", OUT_OF_SERVICE_MARK,
                          "spec", "taints", taints);
        r = patch ? kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
        return r < 0 ? r : 1;
}
