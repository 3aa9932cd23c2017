#include "agent/lifecycle/shutdown/applications.h"
#include "agent/base/clients/kube_parallel.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/order.h"
#include "agent/lifecycle/shutdown/writer.h"
#include <assert.h>
#include <errno.h>

enum { REPLACEMENT_US = 30000000 }; /* covers the election of another controller manager */
enum { OVERTIME_US = 10000000 };    /* for the last list of the pods, after the timeout */
enum { CANCEL_POLL_US = 2000000 };

struct shutdown_round {
        struct shutdown_applications *applications;
        json_t *sets;            /* the StatefulSets */
        json_t *incomplete;      /* the StatefulSets that lack a pod */
        json_t *ready, *tainted; /* the names of such nodes, as keys */
        struct shutdown_pods pods;
        int64_t end_us; /* of the time for listing them */
        bool patient;   /* a missing pod of a StatefulSet may still be created */
};

static void round_free(struct shutdown_round *x) {
        if (!x)
                return;
        json_decref(x->sets);
        json_decref(x->incomplete);
        json_decref(x->ready);
        json_decref(x->tainted);
        shutdown_pods_done(&x->pods);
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

static int begin(struct shutdown_applications *a, struct kube *k, struct shutdown_pods pods,
                 struct error *e) {
        int r = shutdown_providers_finish(&a->providers, k, pods, e);

        if (r < 0)
                return r;
        a->replacement = wait_begin(REPLACEMENT_US, 0);
        a->original = json_object();
        return a->original ? 0 : error_memory(e);
}

static int add_pod(void *userdata, const json_t *object, bool deleted) {
        struct shutdown_round *x = userdata;
        struct shutdown_providers *providers = &x->applications->providers;
        struct shutdown_pod *pod;

        (void)deleted;
        if (monotonic_us() > x->end_us)
                return -ETIMEDOUT;
        if (!(pod = shutdown_pods_add(&x->pods, object, providers->webhooks)))
                return -ENOMEM;
        return shutdown_providers_inspect(providers, pod, object);
}

static int read_pods(struct shutdown_round *x, struct kube *k, struct error *e) {
        static const struct kube_query q = { .ref = { .api_version = "v1", .kind = "Pod" },
                                             .fields = SHUTDOWN_POD_FIELDS(SHUTDOWN_VOLUME_FIELDS) };
        int r = kube_query_each(k, &q, add_pod, x, NULL, e);

        if (r < 0 && monotonic_us() > x->end_us)
                return error_set(e, EXIT_FAILED, "the timeout expired while the pods were being listed");
        shutdown_pods_sort(x->pods);
        return r;
}

static int read_cluster(struct shutdown_round *x, struct kube *k, const json_t *nodes, struct error *e) {
        static const struct kube_query sets = { .ref = { .api_version = "apps/v1", .kind = "StatefulSet" },
                                                .fields = SHUTDOWN_SET_FIELDS };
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
        if ((r = kube_query_list(k, &sets, &x->sets, e)) < 0)
                return r;
        return read_pods(x, k, e);
}

/* Decides which pods are exempt, and which wait for others. */
static int plan(struct shutdown_round *x, struct error *e) {
        struct shutdown_applications *a = x->applications;
        json_t *object;
        size_t i;

        assert(a->original);
        for (i = 0; i < x->pods.n; i++) {
                struct shutdown_pod *pod = &x->pods.v[i];
                const bool was_tainted = a->last && json_object_get(a->last->tainted, pod->node);

                if (!was_tainted && json_object_set(a->original, pod->uid, json_true()) < 0)
                        return error_memory(e);
                pod->exemption = exemption(x, pod);
                /* A pod's own condition can lag behind its node's. */
                pod->ready = pod->ready && json_object_get(x->ready, pod->node);
        }
        json_array_foreach(x->sets, i, object) {
                const enum shutdown_set_state state = shutdown_order_set(x->pods, object, x->patient);

                if (state == SHUTDOWN_SET_TERMINATING)
                        a->replacement = wait_begin(REPLACEMENT_US, 0);
                if (state == SHUTDOWN_SET_INCOMPLETE && json_array_append(x->incomplete, object) < 0)
                        return error_memory(e);
        }
        shutdown_order_volumes(x->pods);
        return 0;
}

/* The writes of one round. A failure does not hold up the other pods. */
struct writes {
        const struct shutdown_round *round;
        const struct etcd_client *etcd;
        const struct waiting *deadline;
        struct waiting cancel_poll;
        int64_t rank; /* the highest that stops */
        struct shutdown_writer marks, deletions, protections;
        int result; /* negative if the step fails */
        struct error *error;
};

static void writes_done(struct writes *w) {
        shutdown_writer_done(&w->marks);
        shutdown_writer_done(&w->deletions);
        shutdown_writer_done(&w->protections);
}

/* A round can take minutes in a large cluster. */
static bool is_canceled(struct writes *w) {
        struct shutdown_record record;
        struct error unused;

        if (wait_is_over(&w->cancel_poll)) {
                if (shutdown_record_load_active(w->etcd, &record, &unused) == -ECANCELED)
                        w->result = -ECANCELED;
                w->cancel_poll = wait_begin(CANCEL_POLL_US, 0);
        }
        return w->result == -ECANCELED;
}

/* A pod is deleted even without the mark, because the power-off would stop it too. */
static bool stop_pod(struct kube *k, size_t index, void *userdata) {
        struct writes *w = userdata;
        const struct shutdown_pod *pod = &w->round->pods.v[index];
        bool marked;

        if (pod->exemption || pod->waits || pod->terminating || pod->rank > w->rank)
                return true;
        if (wait_is_over(w->deadline) || is_canceled(w))
                return false;
        marked = shutdown_pod_mark(&w->marks, k, pod) == 0;
        if (shutdown_pod_delete(&w->deletions, k, pod) < 0) {
                *w->error = w->deletions.failure;
                return true;
        }
        if (!marked)
                clean_line(stderr, "warning: failed to set DisruptionTarget on the pod %s/%s: %s",
                           pod->ref.namespace, pod->ref.name, w->marks.failure.message);
        /* The pod may be gone before the next round. */
        w->round->applications->replacement = wait_begin(REPLACEMENT_US, 0);
        return true;
}

static bool protect_if_bare(struct kube *k, size_t index, void *userdata) {
        struct writes *w = userdata;
        const struct shutdown_pod *pod = &w->round->pods.v[index];

        if (pod->role != SHUTDOWN_POD_BARE)
                return true;
        if (is_canceled(w))
                return false;
        if (wait_is_over(w->deadline)) {
                w->result = error_set(w->error, EXIT_FAILED,
                                      "the timeout expired before the tolerationSeconds of pod %s/%s were "
                                      "suspended",
                                      pod->ref.namespace, pod->ref.name);
                return false;
        }
        if (shutdown_pod_protect(&w->protections, k, pod) < 0)
                clean_line(stderr, "warning: Kubernetes may delete pod %s/%s if its node starts late: %s",
                           pod->ref.namespace, pod->ref.name, w->protections.failure.message);
        return true;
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
                       const struct waiting *deadline, struct error *e) {
        CLEANUP(round_freep) struct shutdown_round *x = calloc(1, sizeof *x);
        int r;

        if (!x)
                return error_memory(e);
        *x = (struct shutdown_round){ .applications = a,
                                      .incomplete = json_array(),
                                      .ready = json_object(),
                                      .tainted = json_object(),
                                      .end_us = deadline->end_us + OVERTIME_US };
        /* Decided now, because a list shows the pods as they were at its beginning, however long it takes. */
        x->patient = !a->original || !wait_is_over(&a->replacement);
        if (!a->original) {
                if ((r = shutdown_providers_begin(&a->providers, k, e)) < 0)
                        return r;
        }
        if ((r = read_cluster(x, k, nodes, e)) < 0)
                return r;
        if (!a->original) {
                if ((r = begin(a, k, x->pods, e)) < 0)
                        return r;
        }
        if ((r = plan(x, e)) < 0)
                return r;
        round_free(a->last);
        a->last = TAKE_PTR(x);
        return 0;
}

/* Returns an enum shutdown_progress. */
static int stop_next(struct kube *k, struct writes *w) {
        struct shutdown_pod first = { 0 };
        const size_t n = count_remaining(w->round, &first);

        if (n == 0)
                return SHUTDOWN_STEP_DONE;
        error_set(w->error, EXIT_FAILED, "%zu %s %s/%s on %s", n,
                  n == 1 ? "pod is still running:" : "pods are still running, including", first.ref.namespace,
                  first.ref.name, first.node);
        /* The ranks end at half time, so that a slow pod cannot use up the time of more important ones. */
        w->rank = wait_seconds(w->deadline) < wait_left_s(w->deadline) ? first.rank : INT64_MAX;
        kube_parallel(k, w->round->pods.n, stop_pod, w);
        return SHUTDOWN_STEP_WAITING;
}

int shutdown_applications_step(struct shutdown_applications *a, struct kube *k,
                               const struct etcd_client *etcd, const json_t *nodes,
                               const struct waiting *deadline, struct error *e) {
        CLEANUP(writes_done)
        struct writes w = {
                .etcd = etcd, .deadline = deadline, .cancel_poll = wait_begin(CANCEL_POLL_US, 0), .error = e
        };
        const bool is_first = !a->last;
        int progress, r;

        if ((r = begin_round(a, k, nodes, deadline, e)) < 0)
                return r;
        w.round = a->last;
        progress = stop_next(k, &w);
        /* After the first deletions, so that the grace periods run meanwhile. */
        if (is_first)
                kube_parallel(k, w.round->pods.n, protect_if_bare, &w);
        return w.result < 0 ? w.result : progress;
}
