#include "agent/lifecycle/shutdown/writer.h"
#include "agent/base/clients/kube_any.h"
#include "agent/base/clients/kube_disruption.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include <errno.h>

enum { TOLERATED_NODES_MAX = 32 };
enum { LOST_MAX_US = 4500000 }; /* less than one request that times out */
enum verb { PATCH, MARK, DELETE };

void shutdown_writer_done(struct shutdown_writer *w) {
        json_decref(TAKE_PTR(w->lost_us));
        json_decref(TAKE_PTR(w->failed_us));
}

static int request(struct kube *k, const struct shutdown_pod *pod, enum verb verb, const json_t *patch,
                   struct error *e) {
        if (verb == MARK)
                return kube_mark_disrupted(k, &pod->ref, pod->uid, "ClusterShutdown",
                                           "triarch is shutting the cluster down", e);
        if (verb == DELETE)
                return kube_delete_uid(k, &pod->ref, pod->uid, e);
        if (!patch)
                return error_memory(e);
        return kube_patch(k, &pod->ref, KUBE_PATCH_MERGE, patch, NULL, e);
}

static void set_time(json_t **times, const char *namespace, int64_t us) {
        if (!*times)
                *times = json_object();
        json_object_set_new(*times, namespace, json_integer(us));
}

/* Counts the time of concurrent failures only once. */
static void count_failure(struct shutdown_writer *w, const char *namespace, int64_t begun_us) {
        const int64_t counted_us = json_int(w->failed_us, namespace), now_us = monotonic_us();
        const int64_t new_us = now_us - (begun_us > counted_us ? begun_us : counted_us);

        set_time(&w->lost_us, namespace, json_int(w->lost_us, namespace) + new_us);
        set_time(&w->failed_us, namespace, now_us);
}

static int write_pod(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod,
                     enum verb verb, const json_t *patch) {
        const int64_t lost_us = json_int(w->lost_us, pod->ref.namespace), begun_us = monotonic_us();
        struct error e;
        int r;

        if (lost_us >= LOST_MAX_US)
                return -EAGAIN;
        r = request(k, pod, verb, patch, &e);
        if (r == 0 || r == -ENOENT)
                return 0;
        w->failure = e;
        count_failure(w, pod->ref.namespace, begun_us);
        return r;
}

/* The condition costs the API server more than the deletion does. */
static bool ignores_mark(const char *controller) {
        static const char *const kinds[] = { "ReplicaSet", "ReplicationController", "StatefulSet",
                                             "DaemonSet" };

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (!strcmp(controller, kinds[i]))
                        return true;
        return false;
}

int shutdown_pod_mark(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod) {
        return ignores_mark(pod->controller) ? 0 : write_pod(w, k, pod, MARK, NULL);
}

int shutdown_pod_delete(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod) {
        return write_pod(w, k, pod, DELETE, NULL);
}

/* ---- tolerations ---- */

static json_t *parse(const char *text) {
        return jread_parse(text, strlen(text));
}

/* Needs no resourceVersion, with which a pod that keeps changing would always conflict: the API server
 * rejects a list that lacks one of the pod's tolerations. */
static int write_tolerations(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod,
                             json_t *tolerations, const char *annotation, const char *value) {
        CLEANUP(jread_decref) json_t *patch = NULL;

        patch = json_pack("{s:{s:s, s:{s:s?}}, s:{s:O}}", "metadata", "uid", pod->uid, "annotations",
                          annotation, value, "spec", "tolerations", tolerations);
        return write_pod(w, k, pod, PATCH, patch);
}

int shutdown_pod_protect(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod) {
        CLEANUP(jread_decref) json_t *tolerations = parse(pod->tolerations);
        CLEANUP(jread_decref) json_t *limits = json_array();
        CLEANUP(freep) char *saved = NULL;
        bool limited = false;
        json_t *t;
        size_t i;

        json_array_foreach(tolerations, i, t) {
                json_t *limit = json_object_get(t, "tolerationSeconds");

                if (json_array_append(limits, limit ? limit : json_null()) < 0)
                        return error_memory(&w->failure);
                limited |= json_object_del(t, "tolerationSeconds") == 0;
        }
        if (!limited || *pod->saved_limits)
                return 0;
        saved = json_dumps(limits, JSON_COMPACT);
        return saved ? write_tolerations(w, k, pod, tolerations, SHUTDOWN_SAVED_LIMITS, saved)
                     : error_memory(&w->failure);
}

int shutdown_pod_unprotect(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod) {
        CLEANUP(jread_decref) json_t *tolerations = NULL, *limits = NULL;
        json_t *t;
        size_t i;

        if (!*pod->saved_limits)
                return 0;
        tolerations = parse(pod->tolerations);
        limits = parse(pod->saved_limits);
        json_array_foreach(tolerations, i, t) {
                json_t *limit = json_array_get(limits, i);

                if (json_is_integer(limit) && json_object_set(t, "tolerationSeconds", limit) < 0)
                        return error_memory(&w->failure);
        }
        return write_tolerations(w, k, pod, tolerations, SHUTDOWN_SAVED_LIMITS, NULL);
}

static bool has_toleration(const json_t *tolerations, const char *value) {
        const json_t *t;
        size_t i;

        json_array_foreach(tolerations, i, t) {
                if (!strcmp(json_text(t, "key"), SHUTDOWN_TAINT) && !strcmp(json_text(t, "value"), value))
                        return true;
        }
        return false;
}

/* A toleration for each of 1,000 nodes in each of their pods would exceed etcd's quota. */
static int tolerate_any(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod,
                        json_t *tolerations) {
        if (json_array_append_new(tolerations, json_pack("{s:s, s:s, s:s}", "key", SHUTDOWN_TAINT, "operator",
                                                         "Exists", "effect", "NoSchedule")) < 0)
                return error_memory(&w->failure);
        return write_tolerations(w, k, pod, tolerations, SHUTDOWN_TOLERATED, "true");
}

/* A toleration cannot be removed again. With the taint's value, it does not exempt the pod from later
 * shutdowns. */
int shutdown_pod_tolerate(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod,
                          const json_t *nodes) {
        CLEANUP(jread_decref) json_t *tolerations = parse(pod->tolerations);
        const size_t before = json_array_size(tolerations);
        const json_t *node;
        size_t i;

        if (pod->tolerant)
                return 0;
        if (json_array_size(nodes) > TOLERATED_NODES_MAX)
                return tolerate_any(w, k, pod, tolerations);
        json_array_foreach(nodes, i, node) {
                const char *value = shutdown_node_of(node).taint;

                if (has_toleration(tolerations, value))
                        continue;
                if (json_array_append_new(tolerations,
                                          json_pack("{s:s, s:s, s:s, s:s}", "key", SHUTDOWN_TAINT, "operator",
                                                    "Equal", "value", value, "effect", "NoSchedule")) < 0)
                        return error_memory(&w->failure);
        }
        if (json_array_size(tolerations) == before)
                return 0;
        return write_tolerations(w, k, pod, tolerations, SHUTDOWN_TOLERATED, NULL);
}
