#include "agent/lifecycle/shutdown/pods.h"
#include "agent/base/common/jread.h"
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

static bool has_started(const json_t *object) {
        const char *phase = json_text(json_object_get(object, "status"), "phase");

        if (!strcmp(phase, "Pending")) /* its init containers may be running */
                return !strcmp(json_text(kube_condition(object, "PodReadyToStartContainers"), "status"),
                               "True");
        return strcmp(phase, "Succeeded") != 0 && strcmp(phase, "Failed") != 0;
}

static const json_t *controller_of(const json_t *meta) {
        const json_t *owners = json_object_get(meta, "ownerReferences");

        for (size_t i = 0; i < json_array_size(owners); i++)
                if (json_flag(json_array_get(owners, i), "controller"))
                        return json_array_get(owners, i);
        return NULL;
}

/* Returns a pod that borrows its strings, and lacks the tolerations. */
static struct shutdown_pod classify(const json_t *object, const json_t *webhooks) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const char *phase = json_text(json_object_get(object, "status"), "phase");
        const json_t *owner = controller_of(meta), *annotations = json_object_get(meta, "annotations");
        const char *controller = json_text(owner, "kind");
        const int32_t priority = (int32_t)json_int(spec, "priority");
        /* A CoreDNS pod has no controller while triarch moves it. */
        const bool add_on =
                priority >= SYSTEM_CRITICAL_PRIORITY && !strcmp(json_text(meta, "namespace"), "kube-system");
        struct shutdown_pod pod = {
                .ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") },
                .uid = json_text(meta, "uid"),
                .node = json_text(spec, "nodeName"),
                .controller = controller,
                .controller_uid = json_text(owner, "uid"),
                .saved_limits = json_text(annotations, SHUTDOWN_SAVED_LIMITS),
                .role = SHUTDOWN_POD_APPLICATION,
                .rank = INT64_C(2) * priority + !strcmp(controller, "DaemonSet"),
                .ready = !strcmp(json_text(kube_condition(object, "Ready"), "status"), "True"),
                .terminating = *json_text(meta, "deletionTimestamp") != '\0',
                .started = has_started(object),
                .tolerant = tolerates_shutdown(object),
        };

        if (!*pod.node || !strcmp(phase, "Succeeded") || !strcmp(phase, "Failed"))
                pod.role = SHUTDOWN_POD_IDLE;
        else if (!*controller && !add_on)
                pod.role = SHUTDOWN_POD_BARE;
        else if (!strcmp(controller, "Node") || priority >= SYSTEM_CRITICAL_PRIORITY)
                pod.role = SHUTDOWN_POD_SYSTEM;
        else if (pod.tolerant && !json_object_get(annotations, SHUTDOWN_TOLERATED))
                pod.role = SHUTDOWN_POD_TOLERANT;
        else if (json_object_get(webhooks, pod.uid))
                pod.role = SHUTDOWN_POD_WEBHOOK;
        return pod;
}

/* ---- the list ---- */

void shutdown_pods_done(struct shutdown_pods *pods) {
        for (size_t i = 0; i < pods->n; i++)
                free(pods->v[i].strings);
        free(pods->v);
        *pods = (struct shutdown_pods){ 0 };
}

/* Returns the size of the copies. pod->strings is NULL if out of memory. */
static size_t copy_strings(struct shutdown_pod *pod) {
        const char **all[] = { &pod->ref.namespace, &pod->ref.name,    &pod->uid,
                               &pod->node,          &pod->controller,  &pod->controller_uid,
                               &pod->tolerations,   &pod->saved_limits };
        size_t size = 0;
        char *next;

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                size += strlen(*all[i]) + 1;
        next = pod->strings = malloc(size);
        for (size_t i = 0; next && i < ARRAY_SIZE(all); i++) {
                const size_t n = strlen(*all[i]) + 1;

                *all[i] = memcpy(next, *all[i], n);
                next += n;
        }
        return size;
}

struct shutdown_pod *shutdown_pods_add(struct shutdown_pods *pods, const json_t *object,
                                       const json_t *webhooks) {
        const json_t *tolerations = json_at(object, "spec", "tolerations");
        CLEANUP(freep)
        char *text = json_is_array(tolerations) ? json_dumps(tolerations, JSON_COMPACT) : strdup("[]");
        struct shutdown_pod pod = classify(object, webhooks);

        if (!text)
                return NULL;
        if (pods->n == pods->room) {
                if (!ARRAY_RESIZE(pods->v, 2 * pods->n + 1))
                        return NULL;
                pods->room = 2 * pods->n + 1;
        }
        pod.tolerations = text;
        pods->text_size += copy_strings(&pod);
        if (!pod.strings)
                return NULL;
        pods->v[pods->n] = pod;
        return &pods->v[pods->n++];
}

/* Compares the namespace too, because any pod can name any owner. */
static int compare_controller(const struct shutdown_pod *pod, const char *namespace, const char *uid) {
        return strcmp(pod->ref.namespace, namespace) ?: strcmp(pod->controller_uid, uid);
}

static int compare_pods(const void *left, const void *right) {
        const struct shutdown_pod *a = left, *b = right;

        return compare_controller(a, b->ref.namespace, b->controller_uid) ?: strcmp(a->ref.name, b->ref.name);
}

void shutdown_pods_sort(struct shutdown_pods pods) {
        if (pods.n > 0)
                qsort(pods.v, pods.n, sizeof *pods.v, compare_pods);
}

struct shutdown_pods shutdown_pods_of(struct shutdown_pods pods, const char *namespace,
                                      const char *controller_uid) {
        size_t first = 0, end = pods.n;

        while (first < end) {
                const size_t middle = first + (end - first) / 2;

                if (compare_controller(&pods.v[middle], namespace, controller_uid) < 0)
                        first = middle + 1;
                else
                        end = middle;
        }
        while (end < pods.n && compare_controller(&pods.v[end], namespace, controller_uid) == 0)
                end++;
        return (struct shutdown_pods){ .v = end > first ? &pods.v[first] : NULL, .n = end - first };
}
