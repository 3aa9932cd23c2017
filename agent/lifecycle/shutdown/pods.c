#include "agent/lifecycle/shutdown/pods.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/node/drain.h"
#include "agent/lifecycle/shutdown/nodes.h"

enum { SYSTEM_CRITICAL_PRIORITY = 2000000000 };

static bool tolerates_shutdown(const json_t *pod) {
        const json_t *t;
        size_t i;

        json_array_foreach(json_at(pod, "spec", "tolerations"), i, t) {
                const char *key = json_text(t, "key"), *effect = json_text(t, "effect");

                if (!strcmp(json_text(t, "operator"), "Exists") && (!*key || !strcmp(key, SHUTDOWN_TAINT)) &&
                    (!*effect || !strcmp(effect, "NoSchedule")))
                        return true;
        }
        return false;
}

struct shutdown_pod shutdown_pod_of(const json_t *object, const json_t *webhooks) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const char *phase = json_text(json_object_get(object, "status"), "phase");
        const char *controller = drain_controller_of(object);
        const int32_t priority = (int32_t)json_int(spec, "priority");
        /* A CoreDNS pod has no controller while triarch moves it. */
        const bool add_on =
                priority >= SYSTEM_CRITICAL_PRIORITY && !strcmp(json_text(meta, "namespace"), "kube-system");
        struct shutdown_pod pod = {
                .object = object,
                .ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") },
                .uid = json_text(meta, "uid"),
                .node = json_text(spec, "nodeName"),
                .role = SHUTDOWN_POD_APPLICATION,
                .rank = INT64_C(2) * priority + !strcmp(controller, "DaemonSet"),
                .ready = !strcmp(json_text(kube_condition(object, "Ready"), "status"), "True"),
                .terminating = *json_text(meta, "deletionTimestamp") != '\0',
        };

        if (!*pod.node || !strcmp(phase, "Succeeded") || !strcmp(phase, "Failed"))
                pod.role = SHUTDOWN_POD_IDLE;
        else if (!*controller && !add_on)
                pod.role = SHUTDOWN_POD_BARE;
        else if (!strcmp(controller, "Node") || priority >= SYSTEM_CRITICAL_PRIORITY)
                pod.role = SHUTDOWN_POD_SYSTEM;
        else if (tolerates_shutdown(object))
                pod.role = SHUTDOWN_POD_TOLERANT;
        else if (json_object_get(webhooks, pod.uid))
                pod.role = SHUTDOWN_POD_WEBHOOK;
        return pod;
}

bool shutdown_pod_has_started(const json_t *object) {
        const char *phase = json_text(json_object_get(object, "status"), "phase");

        if (!strcmp(phase, "Pending")) /* its init containers may be running */
                return !strcmp(json_text(kube_condition(object, "PodReadyToStartContainers"), "status"),
                               "True");
        return strcmp(phase, "Succeeded") != 0 && strcmp(phase, "Failed") != 0;
}
