#include "agent/lifecycle/shutdown/writer.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include <errno.h>

/* A JSON array with the tolerationSeconds of each toleration, or null where it has none. */
#define SAVED_LIMITS "triarch.dev/toleration-seconds"

enum { LOST_MAX_US = 4500000 }; /* less than one request that times out */
enum verb { PATCH, PATCH_STATUS, DELETE };

void shutdown_writer_done(struct shutdown_writer *w) {
        kube_any_done(&w->api);
        json_decref(w->lost_us);
        w->lost_us = NULL;
}

static int request(struct shutdown_writer *w, const struct shutdown_pod *pod, enum verb verb,
                   const json_t *patch, struct error *e) {
        if (verb == DELETE)
                return kube_any_delete(&w->api, &pod->ref, pod->uid, e);
        if (!patch)
                return error_memory(e);
        if (verb == PATCH_STATUS)
                return kube_patch_status(w->api.kube, &pod->ref, patch, e);
        return kube_patch(w->api.kube, &pod->ref, KUBE_PATCH_MERGE, patch, NULL, e);
}

static int write_pod(struct shutdown_writer *w, const struct shutdown_pod *pod, enum verb verb,
                     const json_t *patch) {
        const int64_t lost_us = json_int(w->lost_us, pod->ref.namespace), begun_us = monotonic_us();
        struct error e;
        int r;

        if (lost_us >= LOST_MAX_US)
                return -EAGAIN;
        r = request(w, pod, verb, patch, &e);
        if (r == 0 || r == -ENOENT)
                return 0;
        w->failure = e;
        if (!w->lost_us)
                w->lost_us = json_object();
        json_object_set_new(w->lost_us, pod->ref.namespace,
                            json_integer(lost_us + monotonic_us() - begun_us));
        return r;
}

int shutdown_pod_mark(struct shutdown_writer *w, const struct shutdown_pod *pod) {
        CLEANUP(jread_decref) json_t *patch = NULL;
        char since[TIME_TEXT_SIZE];

        time_text((struct timespec){ .tv_sec = time(NULL) }, since);
        patch = json_pack("{s:{s:s}, s:{s:[{s:s, s:s, s:s, s:s, s:s}]}}", "metadata", "uid", pod->uid,
                          "status", "conditions", "type", "DisruptionTarget", "status", "True", "reason",
                          "ClusterShutdown", "message", "triarch is shutting the cluster down",
                          "lastTransitionTime", since);
        return write_pod(w, pod, PATCH_STATUS, patch);
}

int shutdown_pod_delete(struct shutdown_writer *w, const struct shutdown_pod *pod) {
        return write_pod(w, pod, DELETE, NULL);
}

/* ---- tolerations ---- */

/* Needs no resourceVersion, with which a pod that keeps changing would always conflict: the API server
 * rejects a list that lacks one of the pod's tolerations. */
static int write_tolerations(struct shutdown_writer *w, const struct shutdown_pod *pod, json_t *tolerations,
                             const char *saved) {
        CLEANUP(jread_decref) json_t *patch = NULL;

        patch = json_pack("{s:{s:s, s:{s:s?}}, s:{s:O?}}", "metadata", "uid", pod->uid, "annotations",
                          SAVED_LIMITS, saved, "spec", "tolerations", tolerations);
        return write_pod(w, pod, PATCH, patch);
}

int shutdown_pod_protect(struct shutdown_writer *w, const struct shutdown_pod *pod) {
        CLEANUP(jread_decref)
        json_t *tolerations = json_deep_copy(json_at(pod->object, "spec", "tolerations"));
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
        if (!limited || kube_string(pod->object, "metadata", "annotations", SAVED_LIMITS, NULL))
                return 0;
        saved = json_dumps(limits, JSON_COMPACT);
        return saved ? write_tolerations(w, pod, tolerations, saved) : error_memory(&w->failure);
}

int shutdown_pod_unprotect(struct shutdown_writer *w, const struct shutdown_pod *pod) {
        const char *saved = kube_string(pod->object, "metadata", "annotations", SAVED_LIMITS, NULL);
        CLEANUP(jread_decref) json_t *tolerations = NULL, *limits = NULL;
        json_t *t;
        size_t i;

        if (!saved)
                return 0;
        tolerations = json_deep_copy(json_at(pod->object, "spec", "tolerations"));
        limits = jread_parse(saved, strlen(saved));
        json_array_foreach(tolerations, i, t) {
                json_t *limit = json_array_get(limits, i);

                if (json_is_integer(limit) && json_object_set(t, "tolerationSeconds", limit) < 0)
                        return error_memory(&w->failure);
        }
        return write_tolerations(w, pod, tolerations, NULL);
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

/* A toleration cannot be removed again. With the taint's value, it does not exempt the pod from later
 * shutdowns. */
int shutdown_pod_tolerate(struct shutdown_writer *w, const struct shutdown_pod *pod, const json_t *nodes) {
        const json_t *old = json_at(pod->object, "spec", "tolerations"), *node;
        CLEANUP(jread_decref) json_t *tolerations = old ? json_deep_copy(old) : json_array();
        size_t i;

        json_array_foreach(nodes, i, node) {
                const char *value = shutdown_node_of(node).taint;

                if (has_toleration(tolerations, value))
                        continue;
                if (json_array_append_new(tolerations,
                                          json_pack("{s:s, s:s, s:s, s:s}", "key", SHUTDOWN_TAINT, "operator",
                                                    "Equal", "value", value, "effect", "NoSchedule")) < 0)
                        return error_memory(&w->failure);
        }
        return json_array_size(tolerations) == json_array_size(old)
                       ? 0
                       : write_tolerations(w, pod, tolerations, NULL);
}
