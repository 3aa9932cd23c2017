#include "agent/lifecycle/shutdown/applications.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/pods.h"
#include <errno.h>

struct round {
        const struct shutdown_applications *applications;
        json_t *pods;
        json_t *ready; /* the names of the ready nodes, as keys */
};

static void round_done(struct round *x) {
        json_decref(x->pods);
        json_decref(x->ready);
}

void shutdown_applications_done(struct shutdown_applications *a) {
        json_decref(a->webhooks);
        json_decref(a->original);
        *a = (struct shutdown_applications){ 0 };
}

static struct shutdown_pod pod_at(const struct round *x, size_t i) {
        return shutdown_pod_of(json_array_get(x->pods, i), x->applications->webhooks);
}

/* Returns why a pod is not stopped, "" if that needs no explanation, or NULL if it must stop. */
static const char *exemption(const struct round *x, const struct shutdown_pod *pod) {
        static const char *const reasons[] = {
                [SHUTDOWN_POD_IDLE] = "",
                [SHUTDOWN_POD_SYSTEM] = "",
                [SHUTDOWN_POD_BARE] = "no controller would recreate it",
                [SHUTDOWN_POD_TOLERANT] = "it tolerates the shutdown taint",
                [SHUTDOWN_POD_WEBHOOK] = "it serves an admission webhook",
        };

        if (pod->role != SHUTDOWN_POD_APPLICATION)
                return reasons[pod->role];
        if (!json_object_get(x->ready, pod->node))
                return "its node is not ready";
        return json_object_get(x->applications->original, pod->uid) ? NULL
                                                                    : "it was created with a fixed nodeName";
}

static int begin(struct shutdown_applications *a, struct kube *k, const struct round *x,
                 const struct waiting *deadline, struct error *e) {
        CLEANUP(jread_decref) json_t *uids = json_object();
        int r;

        for (size_t i = 0; i < json_array_size(x->pods); i++) {
                const struct shutdown_pod pod = pod_at(x, i);

                if (json_object_set(uids, pod.uid, json_true()) < 0)
                        return error_memory(e);
                if (pod.role != SHUTDOWN_POD_BARE)
                        continue;
                if (wait_is_over(deadline))
                        return error_set(e, EXIT_FAILED, "the timeout expired before a pod was stopped");
                if ((r = shutdown_pod_protect(k, json_array_get(x->pods, i), e)) == -EBUSY)
                        return r;
                if (r < 0)
                        clean_line(stderr,
                                   "warning: Kubernetes may delete this pod if its node starts late: %s",
                                   e->message);
        }
        if ((r = shutdown_webhook_pods(k, &a->webhooks, e)) == 0)
                a->original = TAKE_PTR(uids);
        return r;
}

/* Deletes the pods up to that rank. A failure is left in *e, and does not hold up the other pods. */
static void delete_pods(struct kube *k, const struct round *x, int64_t rank, const struct waiting *deadline,
                        struct error *e) {
        for (size_t i = 0; i < json_array_size(x->pods) && !wait_is_over(deadline); i++) {
                const struct shutdown_pod pod = pod_at(x, i);
                struct error why;
                int r;

                if (!exemption(x, &pod) && !pod.terminating && pod.rank <= rank &&
                    (r = kube_delete(k, &pod.ref, &why)) < 0 && r != -ENOENT)
                        *e = why;
        }
}

/* Counts the pods that must stop, and finds one with the lowest rank. */
static size_t count_remaining(const struct round *x, struct shutdown_pod *ret_first) {
        size_t n = 0;

        for (size_t i = 0; i < json_array_size(x->pods); i++) {
                const struct shutdown_pod pod = pod_at(x, i);

                if (!exemption(x, &pod) && (n++ == 0 || pod.rank < ret_first->rank))
                        *ret_first = pod;
        }
        return n;
}

static void print_exemptions(const struct round *x) {
        for (size_t i = 0; i < json_array_size(x->pods); i++) {
                const struct shutdown_pod pod = pod_at(x, i);
                const char *reason = exemption(x, &pod);

                if (reason && *reason)
                        clean_line(stdout, "Not stopped: pod %s/%s on %s, because %s", pod.ref.namespace,
                                   pod.ref.name, pod.node, reason);
        }
}

int shutdown_applications_step(struct shutdown_applications *a, struct kube *k, const json_t *nodes,
                               const struct waiting *deadline, struct error *e) {
        CLEANUP(round_done) struct round x = { .applications = a, .ready = json_object() };
        struct shutdown_pod first = { 0 };
        const json_t *object;
        size_t i, n;
        int r;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                if (node.ready && json_object_set(x.ready, node.name, json_true()) < 0)
                        return error_memory(e);
        }
        if ((r = kube_list(k, &(struct kube_ref){ "v1", "Pod", NULL, NULL }, &x.pods, e)) < 0 ||
            (!a->original && (r = begin(a, k, &x, deadline, e)) < 0))
                return r;
        if ((n = count_remaining(&x, &first)) == 0) {
                print_exemptions(&x);
                return 0;
        }
        error_set(e, EXIT_FAILED, "%zu %s %s/%s on %s", n,
                  n == 1 ? "pod is still running:" : "pods are still running, including", first.ref.namespace,
                  first.ref.name, first.node);
        /* The order ends at half time, so that a slow pod cannot use up the time of more important ones. */
        delete_pods(k, &x, wait_seconds(deadline) < wait_left_s(deadline) ? first.rank : INT64_MAX, deadline,
                    e);
        return 1;
}
