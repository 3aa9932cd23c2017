#include "agent/lifecycle/shutdown/pods.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/node/drain.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include <errno.h>

/* A JSON array with the tolerationSeconds of each toleration, or null where it has none. */
#define SAVED_LIMITS "triarch.dev/toleration-seconds"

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
                .ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") },
                .uid = json_text(meta, "uid"),
                .node = json_text(spec, "nodeName"),
                .role = SHUTDOWN_POD_APPLICATION,
                .rank = INT64_C(2) * priority + !strcmp(controller, "DaemonSet"),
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

/* ---- admission webhooks ---- */

static int add_endpoints(struct kube *k, const json_t *service, json_t *uids, struct error *e) {
        const struct kube_ref ref = { "discovery.k8s.io/v1", "EndpointSlice", json_text(service, "namespace"),
                                      NULL };
        CLEANUP(jread_decref) json_t *slices = NULL;
        const json_t *slice, *endpoint;
        size_t i, j;
        int r = kube_list_cached(k, &ref, "kubernetes.io/service-name", json_text(service, "name"), &slices,
                                 e);

        json_array_foreach(slices, i, slice) {
                json_array_foreach(json_object_get(slice, "endpoints"), j, endpoint) {
                        if (json_object_set(uids, json_text(json_object_get(endpoint, "targetRef"), "uid"),
                                            json_true()) < 0)
                                return error_memory(e);
                }
        }
        return r == -EINVAL ? 0 : r; /* a webhook may name a Service that cannot exist */
}

static int add_webhooks(struct kube *k, const char *kind, json_t *uids, struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        const json_t *configuration, *webhook;
        size_t i, j;
        int r = kube_list(k, &(struct kube_ref){ "admissionregistration.k8s.io/v1", kind, NULL, NULL }, &list,
                          e);

        json_array_foreach(list, i, configuration) {
                json_array_foreach(json_object_get(configuration, "webhooks"), j, webhook) {
                        const json_t *service = json_at(webhook, "clientConfig", "service");

                        if (service && (r = add_endpoints(k, service, uids, e)) < 0)
                                return r;
                }
        }
        return r;
}

int shutdown_webhook_pods(struct kube *k, json_t **ret, struct error *e) {
        CLEANUP(jread_decref) json_t *uids = json_object();
        int r;

        if ((r = add_webhooks(k, "ValidatingWebhookConfiguration", uids, e)) < 0 ||
            (r = add_webhooks(k, "MutatingWebhookConfiguration", uids, e)) < 0)
                return r;
        *ret = TAKE_PTR(uids);
        return 0;
}

/* ---- pods without a controller ---- */

static int write_tolerations(struct kube *k, const json_t *object, json_t *tolerations, const char *saved,
                             struct error *e) {
        const struct shutdown_pod pod = shutdown_pod_of(object, NULL);
        CLEANUP(jread_decref) json_t *patch = NULL;
        int r;

        patch = json_pack("{s:{s:O, s:{s:s?}}, s:{s:O?}}", "metadata", "resourceVersion",
                          json_at(object, "metadata", "resourceVersion"), "annotations", SAVED_LIMITS, saved,
                          "spec", "tolerations", tolerations);
        r = patch ? kube_patch(k, &pod.ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
        return r == -ENOENT ? 0 : r;
}

int shutdown_pod_protect(struct kube *k, const json_t *object, struct error *e) {
        CLEANUP(jread_decref) json_t *tolerations = json_deep_copy(json_at(object, "spec", "tolerations"));
        CLEANUP(jread_decref) json_t *limits = json_array();
        CLEANUP(freep) char *saved = NULL;
        bool limited = false;
        json_t *t;
        size_t i;

        json_array_foreach(tolerations, i, t) {
                json_t *limit = json_object_get(t, "tolerationSeconds");

                if (json_array_append(limits, limit ? limit : json_null()) < 0)
                        return error_memory(e);
                limited |= json_object_del(t, "tolerationSeconds") == 0;
        }
        if (!limited || kube_string(object, "metadata", "annotations", SAVED_LIMITS, NULL))
                return 0;
        saved = json_dumps(limits, JSON_COMPACT);
        return saved ? write_tolerations(k, object, tolerations, saved, e) : error_memory(e);
}

int shutdown_pod_unprotect(struct kube *k, const json_t *object, struct error *e) {
        const char *saved = kube_string(object, "metadata", "annotations", SAVED_LIMITS, NULL);
        CLEANUP(jread_decref) json_t *tolerations = NULL, *limits = NULL;
        json_t *t;
        size_t i;

        if (!saved)
                return 0;
        tolerations = json_deep_copy(json_at(object, "spec", "tolerations"));
        limits = jread_parse(saved, strlen(saved));
        json_array_foreach(tolerations, i, t) {
                json_t *limit = json_array_get(limits, i);

                if (json_is_integer(limit) && json_object_set(t, "tolerationSeconds", limit) < 0)
                        return error_memory(e);
        }
        return write_tolerations(k, object, tolerations, NULL, e);
}
