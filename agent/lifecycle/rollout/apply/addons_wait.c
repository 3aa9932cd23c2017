#include "agent/lifecycle/rollout/apply/addons_wait.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include <errno.h>

enum { PROBLEM = 400 };

static const struct workload {
        const char *title;
        struct kube_ref ref;
        const char *key, *label; /* the label of its pods */
} workloads[ADDONS] = {
        [ADDON_COREDNS] = { "CoreDNS",
                            { "apps/v1", "Deployment", "kube-system", "coredns" },
                            "k8s-app",
                            "kube-dns" },
        [ADDON_KUBE_PROXY] = { "kube-proxy",
                               { "apps/v1", "DaemonSet", "kube-system", "kube-proxy" },
                               "k8s-app",
                               "kube-proxy" },
        [ADDON_FLANNEL] = { "flannel",
                            { "apps/v1", "DaemonSet", "kube-flannel", "kube-flannel-ds" },
                            "app",
                            "flannel" },
};

static int64_t number(const json_t *o, const char *outer, const char *inner) {
        return json_integer_value(json_at(o, outer, inner));
}

/* ---- pods ---- */

/* Any kubelet can create a mirror pod with an add-on's label. */
static bool is_regular_pod(const json_t *pod) {
        return !kube_is_mirror_pod(pod);
}

static int list_pods(struct kube *k, const struct workload *x, json_t **ret, struct error *e) {
        const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "Pod", .namespace = x->ref.namespace },
                .label = x->key,
                .value = x->label,
                .cached = true,
                .fields = "metadata{name deletionTimestamp annotations{" KUBE_MIRROR "}} spec{nodeName} "
                          "status{conditions{type status reason message} initContainerStatuses{state} "
                          "containerStatuses{state lastState}}",
                .keep = is_regular_pod,
        };

        return kube_query_list(k, &q, ret, e);
}

static bool has_started(const json_t *pod) {
        const json_t *c;
        size_t i;

        json_array_foreach(json_at(pod, "status", "containerStatuses"), i, c) {
                if (json_at(c, "state", "running") || json_at(c, "state", "terminated") ||
                    json_at(c, "lastState", "terminated"))
                        return true;
        }
        return false;
}

int addons_in_service(struct kube *k, json_t *findings, struct error *e) {
        int mask = 0, r;

        for (enum addon a = 0; a < ADDONS; a++) {
                CLEANUP(jread_decref) json_t *pods = NULL;
                bool started = false;

                if ((r = list_pods(k, &workloads[a], &pods, e)) < 0)
                        return r;
                for (size_t i = 0; i < json_array_size(pods); i++)
                        started |= has_started(json_array_get(pods, i));
                if (started)
                        mask |= (int)ADDON_BIT(a);
                else if (json_array_size(pods) > 0)
                        finding_add(findings, FINDING_WARNING,
                                    "%s was not checked, because none of its pods had started before the "
                                    "add-ons were updated",
                                    workloads[a].title);
        }
        return mask;
}

/* Returns the object with the "reason" and "message" that best explain a pod's state, or NULL. */
static const json_t *cause_of(const json_t *pod) {
        static const char *const lists[] = { "initContainerStatuses", "containerStatuses" };
        const json_t *scheduled = kube_condition(pod, "PodScheduled"), *c;
        size_t i;

        for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
                json_array_foreach(json_at(pod, "status", lists[k]), i, c) {
                        if (json_at(c, "state", "waiting"))
                                return json_at(c, "state", "waiting");
                        if (json_int(json_at(c, "state", "terminated"), "exitCode"))
                                return json_at(c, "state", "terminated");
                }
        return *json_text(scheduled, "reason") ? scheduled : NULL;
}

/* Describes a pod that blocks the update. Returns false if the pod is ready. */
static bool describe(const json_t *pod, char out[PROBLEM]) {
        const char *name = json_text(json_object_get(pod, "metadata"), "name");
        const char *node = json_text(json_object_get(pod, "spec"), "nodeName");
        const json_t *cause = cause_of(pod);
        const bool terminating = json_is_string(json_at(pod, "metadata", "deletionTimestamp"));

        if (!terminating && !strcmp(json_text(kube_condition(pod, "Ready"), "status"), "True"))
                return false;
        snprintf(out, PROBLEM, " Pod %.63s%s%.63s %s%s%.40s%s%.160s.", name, *node ? " on " : "", node,
                 terminating ? "does not terminate" : "is not ready", cause ? ": " : "",
                 json_text(cause, "reason"), *json_text(cause, "message") ? ": " : "",
                 json_text(cause, "message"));
        return true;
}

/* ---- workloads ---- */

struct count {
        int64_t desired, updated, available;
        bool complete;
};

/* Applies the rules of `kubectl rollout status`. If the operator updates the pods manually (OnDelete, or a
 * paused Deployment), they only have to be available. */
static struct count count_of(const struct workload *x, const json_t *o) {
        bool observed = number(o, "status", "observedGeneration") >= number(o, "metadata", "generation");
        bool daemon_set = !strcmp(x->ref.kind, "DaemonSet");
        bool manual = json_is_true(json_at(o, "spec", "paused")) ||
                      !strcmp(json_text(json_at(o, "spec", "updateStrategy"), "type"), "OnDelete");
        struct count c = {
                .desired = daemon_set ? number(o, "status", "desiredNumberScheduled")
                                      : number(o, "spec", "replicas"),
                .updated = number(o, "status", daemon_set ? "updatedNumberScheduled" : "updatedReplicas"),
                .available = number(o, "status", daemon_set ? "numberAvailable" : "availableReplicas"),
        };

        if (!observed) /* the counts are those of the previous version */
                c.updated = 0;
        c.complete = observed && c.available >= c.desired &&
                     (manual || (c.updated >= c.desired && number(o, "status", "replicas") <= c.updated));
        return c;
}

static int count_pods(struct kube *k, const struct workload *x, struct count *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = kube_get(k, &x->ref, &o, e);

        *ret = r == 0 ? count_of(x, o) : (struct count){ .complete = r == -ENOENT };
        return r == -ENOENT ? 0 : r;
}

/* The node controller sets the condition to Unknown when a kubelet stops reporting. */
static bool is_unreachable(struct kube *k, const char *name) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct error unused;

        return *name && kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, name }, &node, &unused) == 0 &&
               !strcmp(json_text(kube_condition(node, "Ready"), "status"), "Unknown");
}

/* Describes the first pod that blocks the update on a reachable node. If only unreachable nodes block it,
 * returns the name of one of them; otherwise NULL. */
static const char *find_blocker(struct kube *k, const json_t *pods, char problem[PROBLEM]) {
        const char *unreachable = NULL;

        for (size_t i = 0; i < json_array_size(pods); i++) {
                const json_t *pod = json_array_get(pods, i);
                const char *node = json_text(json_object_get(pod, "spec"), "nodeName");

                if (!describe(pod, problem))
                        continue;
                if (!is_unreachable(k, node))
                        return NULL;
                unreachable = node;
        }
        return unreachable;
}

/* Returns the verdict on one add-on that has stopped making progress. */
static enum addons_verdict report(struct kube *k, const struct workload *x, json_t *findings) {
        CLEANUP(jread_decref) json_t *pods = NULL;
        char problem[PROBLEM] = "";
        const char *node;
        struct count c;
        struct error e;
        int r = count_pods(k, x, &c, &e);

        if (r == 0 && !c.complete)
                r = list_pods(k, x, &pods, &e);
        if (r < 0) {
                finding_add(findings, FINDING_ERROR, "failed to check %s: %s", x->title, e.message);
                return ADDONS_STALLED;
        }
        if (c.complete)
                return ADDONS_WAITING;
        if ((node = find_blocker(k, pods, problem))) {
                finding_add(findings, FINDING_WARNING,
                            "%s has %lld of %lld pods updated, and waits for node %.63s, which is "
                            "unreachable. "
                            "Kubernetes continues the update when the node returns or is deleted",
                            x->title, (long long)c.updated, (long long)c.desired, node);
                return ADDONS_READY;
        }
        finding_add(findings, FINDING_ERROR,
                    "%s did not become ready: %lld of %lld pods are updated, %lld available.%s To see "
                    "its pods, run: kubectl -n %s get pods -o wide -l %s=%s",
                    x->title, (long long)c.updated, (long long)c.desired, (long long)c.available, problem,
                    x->ref.namespace, x->key, x->label);
        return ADDONS_STALLED;
}

/* Returns true if all add-ons are ready. Otherwise *e describes the first one that is not. */
static bool are_ready(struct kube *k, unsigned addons, int64_t *ret_pods, struct error *e) {
        bool ready = true;

        *ret_pods = 0;
        for (enum addon a = 0; a < ADDONS; a++) {
                struct count c;

                if (!(addons & ADDON_BIT(a)))
                        continue;
                if (count_pods(k, &workloads[a], &c, e) < 0)
                        return false;
                *ret_pods += c.updated;
                if (!c.complete && ready)
                        error_set(e, EXIT_FAILED, "waiting for %s: %lld of %lld pods are updated",
                                  workloads[a].title, (long long)c.updated, (long long)c.desired);
                ready &= c.complete;
        }
        return ready;
}

enum addons_verdict addons_check(struct kube *k, struct addons_wait *w, int64_t now_s, json_t *findings,
                                 struct error *e) {
        enum addons_verdict worst = ADDONS_WAITING;
        int64_t pods;
        bool ready = are_ready(k, w->addons, &pods, e);

        if (pods > w->pods) {
                w->pods = pods;
                w->progress_s = now_s;
        }
        if (ready) {
                if (w->ready_s == 0)
                        w->ready_s = now_s;
                error_set(e, EXIT_FAILED, "the add-ons are ready; verifying that they stay ready");
                return !w->addons || now_s >= w->ready_s + w->steady_s ? ADDONS_READY : ADDONS_WAITING;
        }
        w->ready_s = 0;
        if (now_s < w->progress_s + w->stall_s)
                return ADDONS_WAITING;
        for (enum addon a = 0; a < ADDONS; a++) {
                enum addons_verdict v =
                        w->addons & ADDON_BIT(a) ? report(k, &workloads[a], findings) : ADDONS_WAITING;

                worst = v > worst ? v : worst;
        }
        return worst;
}
