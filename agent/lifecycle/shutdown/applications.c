#include "agent/lifecycle/shutdown/applications.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/node/drain.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/order.h"
#include "agent/lifecycle/shutdown/writer.h"
#include <assert.h>
#include <errno.h>

enum { REPLACEMENT_US = 30000000 }; /* covers the election of another controller manager */

struct shutdown_round {
        struct shutdown_applications *applications;
        json_t *objects, *sets;  /* the Pods and the StatefulSets */
        json_t *incomplete;      /* the StatefulSets that lack a pod */
        json_t *ready, *tainted; /* the names of such nodes, as keys */
        struct shutdown_pods pods;
};

static void round_free(struct shutdown_round *x) {
        if (!x)
                return;
        json_decref(x->objects);
        json_decref(x->sets);
        json_decref(x->incomplete);
        json_decref(x->ready);
        json_decref(x->tainted);
        free(x->pods.v);
        free(x);
}
DEFINE_CLEANUP(struct shutdown_round *, round_free)

void shutdown_applications_done(struct shutdown_applications *a) {
        shutdown_providers_done(&a->providers);
        json_decref(a->original);
        round_free(a->last);
        *a = (struct shutdown_applications){ 0 };
}

/* Returns why a pod is not stopped, "" if that needs no explanation, or NULL if it must stop. */
static const char *exemption(const struct shutdown_round *x, const struct shutdown_pod *pod) {
        static const char *const reasons[] = {
                [SHUTDOWN_POD_IDLE] = "",
                [SHUTDOWN_POD_SYSTEM] = "",
                [SHUTDOWN_POD_BARE] = "no controller would recreate it",
                [SHUTDOWN_POD_TOLERANT] = "it tolerates the shutdown taint",
                [SHUTDOWN_POD_WEBHOOK] = "it serves an admission webhook",
        };

        if (pod->role != SHUTDOWN_POD_APPLICATION)
                return reasons[pod->role];
        /* The kubelet unmounts a device only after its pod is gone, so there is no safe time to stop these.
         */
        if (json_object_get(x->applications->providers.storage, pod->uid))
                return "it belongs to a storage system";
        if (!json_object_get(x->ready, pod->node))
                return "its node is not ready";
        if (!json_object_get(x->tainted, pod->node))
                return "its node lacks the shutdown taint";
        return json_object_get(x->applications->original, pod->uid) ? NULL
                                                                    : "it was created with a fixed nodeName";
}

static int begin(struct shutdown_applications *a, struct kube *k, const json_t *pods, struct error *e) {
        int r = shutdown_providers_find(&a->providers, k, pods, e);

        if (r < 0)
                return r;
        a->replacement = wait_begin(REPLACEMENT_US, 0);
        a->original = json_object();
        return a->original ? 0 : error_memory(e);
}

static int read_cluster(struct shutdown_round *x, struct kube *k, const json_t *nodes, struct error *e) {
        const json_t *object;
        size_t i;
        int r;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                if (node.ready && json_object_set(x->ready, node.name, json_true()) < 0)
                        return error_memory(e);
                if (node.taint && json_object_set(x->tainted, node.name, json_true()) < 0)
                        return error_memory(e);
        }
        if ((r = kube_list(k, &(struct kube_ref){ "apps/v1", "StatefulSet", NULL, NULL }, &x->sets, e)) < 0)
                return r;
        return kube_list(k, &(struct kube_ref){ "v1", "Pod", NULL, NULL }, &x->objects, e);
}

/* Decides which pods are exempt, and which wait for others. */
static int plan(struct shutdown_round *x, struct error *e) {
        struct shutdown_applications *a = x->applications;
        json_t *object;
        size_t i;

        assert(a->original);
        if (!(x->pods.v = calloc(json_array_size(x->objects) + 1, sizeof *x->pods.v)))
                return error_memory(e);
        json_array_foreach(x->objects, i, object) {
                struct shutdown_pod pod = shutdown_pod_of(object, a->providers.webhooks);
                const bool was_tainted = a->last && json_object_get(a->last->tainted, pod.node);

                if (!was_tainted && json_object_set(a->original, pod.uid, json_true()) < 0)
                        return error_memory(e);
                pod.exemption = exemption(x, &pod);
                /* A pod's own condition can lag behind its node's. */
                pod.ready = pod.ready && json_object_get(x->ready, pod.node);
                x->pods.v[x->pods.n++] = pod;
        }
        json_array_foreach(x->sets, i, object) {
                const enum shutdown_set_state state =
                        shutdown_order_set(x->pods, object, !wait_is_over(&a->replacement));

                if (state == SHUTDOWN_SET_TERMINATING)
                        a->replacement = wait_begin(REPLACEMENT_US, 0);
                if (state == SHUTDOWN_SET_INCOMPLETE && json_array_append(x->incomplete, object) < 0)
                        return error_memory(e);
        }
        shutdown_order_volumes(x->pods, &a->providers);
        return 0;
}

/* A Job's pod is deleted even without the mark, because the power-off would make it fail too. */
static int stop_pod(struct shutdown_writer *marks, struct shutdown_writer *deletions,
                    const struct shutdown_pod *pod) {
        const bool marked = shutdown_pod_mark(marks, pod) == 0;
        int r = shutdown_pod_delete(deletions, pod);

        if (r == 0 && !marked && !strcmp(drain_controller_of(pod->object), "Job"))
                clean_line(stderr,
                           "warning: pod %s/%s lacks the condition DisruptionTarget, so its Job counts a "
                           "failure: %s",
                           pod->ref.namespace, pod->ref.name, marks->failure.message);
        return r;
}

/* Stops the pods up to that rank. A failure is left in *e, and does not hold up the other pods. */
static void stop_pods(struct kube *k, const struct shutdown_round *x, int64_t rank,
                      const struct waiting *deadline, struct error *e) {
        CLEANUP(shutdown_writer_done)
        struct shutdown_writer marks = { .api.kube = k }, deletions = { .api.kube = k };

        for (size_t i = 0; i < x->pods.n && !wait_is_over(deadline); i++) {
                const struct shutdown_pod *pod = &x->pods.v[i];

                if (pod->exemption || pod->waits || pod->terminating || pod->rank > rank)
                        continue;
                if (stop_pod(&marks, &deletions, pod) < 0)
                        *e = deletions.failure;
                else /* the pod may be gone before the next round */
                        x->applications->replacement = wait_begin(REPLACEMENT_US, 0);
        }
}

static int protect_bare_pods(struct kube *k, const struct shutdown_round *x, const struct waiting *deadline,
                             struct error *e) {
        CLEANUP(shutdown_writer_done) struct shutdown_writer w = { .api.kube = k };

        for (size_t i = 0; i < x->pods.n; i++) {
                const struct shutdown_pod *pod = &x->pods.v[i];

                if (pod->role != SHUTDOWN_POD_BARE)
                        continue;
                if (wait_is_over(deadline))
                        return error_set(e, EXIT_FAILED,
                                         "the timeout expired before the tolerationSeconds of pod %s/%s were "
                                         "suspended",
                                         pod->ref.namespace, pod->ref.name);
                if (shutdown_pod_protect(&w, pod) < 0)
                        clean_line(stderr,
                                   "warning: Kubernetes may delete pod %s/%s if its node starts late: %s",
                                   pod->ref.namespace, pod->ref.name, w.failure.message);
        }
        return 0;
}

/* Counts the pods that must stop, and finds one with the lowest rank, if possible one that does not wait. */
static size_t count_remaining(const struct shutdown_round *x, struct shutdown_pod *ret_first) {
        size_t n = 0;

        for (size_t i = 0; i < x->pods.n; i++) {
                const struct shutdown_pod *pod = &x->pods.v[i];

                if (pod->exemption)
                        continue;
                if (n == 0 || pod->rank < ret_first->rank ||
                    (pod->rank == ret_first->rank && ret_first->waits))
                        *ret_first = *pod;
                n++;
        }
        return n;
}

static const char *why_running(const struct shutdown_pod *pod) {
        if (pod->exemption)
                return pod->exemption;
        if (pod->terminating)
                return "it is still terminating";
        return pod->waits ? "it waits for other pods" : "its deletion has not completed";
}

void shutdown_applications_report(const struct shutdown_applications *a) {
        const struct shutdown_round *x = a->last;

        if (!x)
                return;
        for (size_t i = 0; i < x->pods.n; i++) {
                const struct shutdown_pod *pod = &x->pods.v[i];

                if (*why_running(pod))
                        clean_line(stdout, "Not stopped: pod %s/%s on %s, because %s", pod->ref.namespace,
                                   pod->ref.name, pod->node, why_running(pod));
        }
        for (size_t i = 0; i < json_array_size(x->incomplete); i++) {
                const json_t *meta = json_object_get(json_array_get(x->incomplete, i), "metadata");

                clean_line(stderr,
                           "warning: StatefulSet %s/%s lacks a pod, which Kubernetes creates only when the "
                           "lower ones are ready. If they need that pod, recreate the StatefulSet with "
                           "podManagementPolicy: Parallel",
                           json_text(meta, "namespace"), json_text(meta, "name"));
        }
}

/* Replaces a->last with the current state of the cluster. */
static int begin_round(struct shutdown_applications *a, struct kube *k, const json_t *nodes,
                       struct error *e) {
        CLEANUP(round_freep) struct shutdown_round *x = calloc(1, sizeof *x);
        int r;

        if (!x)
                return error_memory(e);
        *x = (struct shutdown_round){ .applications = a,
                                      .incomplete = json_array(),
                                      .ready = json_object(),
                                      .tainted = json_object() };
        if ((r = read_cluster(x, k, nodes, e)) < 0)
                return r;
        if (!a->original) {
                if ((r = begin(a, k, x->objects, e)) < 0)
                        return r;
        }
        if ((r = plan(x, e)) < 0)
                return r;
        round_free(a->last);
        a->last = TAKE_PTR(x);
        return 0;
}

/* Returns an enum shutdown_progress. */
static int stop_next(struct kube *k, const struct shutdown_round *x, const struct waiting *deadline,
                     struct error *e) {
        struct shutdown_pod first = { 0 };
        const size_t n = count_remaining(x, &first);
        int64_t rank;

        if (n == 0)
                return SHUTDOWN_STEP_DONE;
        error_set(e, EXIT_FAILED, "%zu %s %s/%s on %s", n,
                  n == 1 ? "pod is still running:" : "pods are still running, including", first.ref.namespace,
                  first.ref.name, first.node);
        /* The ranks end at half time, so that a slow pod cannot use up the time of more important ones. */
        rank = wait_seconds(deadline) < wait_left_s(deadline) ? first.rank : INT64_MAX;
        stop_pods(k, x, rank, deadline, e);
        return SHUTDOWN_STEP_WAITING;
}

int shutdown_applications_step(struct shutdown_applications *a, struct kube *k, const json_t *nodes,
                               const struct waiting *deadline, struct error *e) {
        const bool is_first = !a->last;
        int progress, r;

        if ((r = begin_round(a, k, nodes, e)) < 0)
                return r;
        progress = stop_next(k, a->last, deadline, e);
        /* After the first deletions, so that the grace periods run meanwhile. */
        if (is_first) {
                if ((r = protect_bare_pods(k, a->last, deadline, e)) < 0)
                        return r;
        }
        return progress;
}
