#include "agent/lifecycle/node/halt/job.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_any.h"
#include "agent/base/clients/kube_disruption.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/halt/print.h"
#include <errno.h>
#include <sys/param.h>

enum {
        POLL_MS = 500,
        PROBE_MS = 3000,   /* for a request to an API that was down when the shutdown began */
        CONTROLLER_S = 40, /* covers a slow API, and the election of another controller manager */
        BACKLOG_S = 20,    /* for a Job controller that is busy with the other pods of the node */
        REPORT_S = 15,
};
constexpr double PROBE_S = 5; /* for all requests with PROBE_MS */
constexpr double MARK_S = 20; /* then the pod is deleted without the condition */

/* ---- the pod in the API ---- */

static struct kube_ref ref_of(const struct halt_job *j) {
        return (struct kube_ref){ "v1", "Pod", j->container->namespace, j->container->pod };
}

static int connect_once(const struct halt_job *j, struct kube **k, struct error *e) {
        int r;

        if (*k)
                return 0;
        if ((r = kube_open(KUBE_KUBELET_CONF, j->api->servers[j->server], k, e)) < 0)
                return r;
        kube_limits(*k, j->api_responds ? KUBE_TIMEOUT_MS : PROBE_MS, 0);
        return 0;
}

static void change_server(struct halt_job *j, struct kube **k) {
        kube_free(TAKE_PTR(*k));
        j->server = (j->server + 1) % ARRAY_SIZE(j->api->servers);
}

/* Sets *ret to NULL if the pod is gone. It lists, because a kubelet is forbidden to get such a pod. */
static int read_pod(const struct halt_job *j, struct kube *k, json_t **ret, struct error *e) {
        const struct kube_query q = { .ref = ref_of(j), .node = j->api->node, .fields = HALT_JOB_FIELDS };
        CLEANUP(jread_decref) json_t *list = NULL;
        json_t *pod;
        int r = kube_query_list(k, &q, &list, e);

        if (r < 0)
                return r;
        pod = json_array_get(list, 0);
        *ret = strcmp(json_text(json_object_get(pod, "metadata"), "uid"), j->container->pod_uid) == 0
                       ? json_incref(pod)
                       : NULL;
        return 0;
}

/* ---- before the stop ---- */

struct interruption {
        struct halt_job *job;
        struct kube *kube;
        struct waiting limit, steady; /* the latter begins with `watch` */
        struct halt_job_watch watch;
        enum halt_job_state state;
};

static void interruption_done(struct interruption *x) {
        kube_free(x->kube);
}

static void restart_watch(struct interruption *x) {
        x->watch = (struct halt_job_watch){ 0 };
        x->steady = wait_begin(0, 0);
}

static int delete_pod(struct interruption *x, struct error *e) {
        const struct kube_ref ref = ref_of(x->job);
        const char *uid = x->job->container->pod_uid;
        struct error unmarked;
        const int marked = kube_mark_disrupted(x->kube, &ref, uid, "NodeShutdown",
                                               "triarch is shutting the node down", &unmarked);
        int r;

        if (admission_api_is_down(marked, &unmarked) && wait_seconds(&x->limit) < MARK_S) {
                *e = unmarked;
                return marked;
        }
        if ((r = kube_delete_uid(x->kube, &ref, uid, e)) < 0)
                return r;
        halt_print("deleted the pod %s/%s, whose Job is interrupted", ref.namespace, ref.name);
        if (marked < 0)
                halt_print("warning: failed to set DisruptionTarget on the pod %s/%s: %s", ref.namespace,
                           ref.name, unmarked.message);
        restart_watch(x);
        return 0;
}

static int watch_controller(struct interruption *x, struct error *e) {
        static const struct kube_ref ref = { "coordination.k8s.io/v1", "Lease", "kube-system",
                                             "kube-controller-manager" };
        CLEANUP(jread_decref) json_t *lease = NULL;
        const int r = kube_get(x->kube, &ref, &lease, e);

        x->watch.seconds = wait_seconds(&x->steady);
        x->watch.lease_unreadable = r == -EPERM || r == -ENOENT;
        if (r == 0)
                halt_job_note_lease(&x->watch, lease);
        return x->watch.lease_unreadable ? 0 : r;
}

static void note_deletion(struct halt_job *j) {
        if (!j->deleted)
                j->since_deletion = wait_begin(BACKLOG_S * UINT64_C(1000000), POLL_MS);
        j->deleted = true;
}

static int read_state(struct interruption *x, struct error *e) {
        CLEANUP(jread_decref) json_t *pod = NULL;
        const int r = read_pod(x->job, x->kube, &pod, e);

        if (r < 0)
                return r;
        x->job->api_responds = true;
        x->state = halt_job_state_of(pod, &x->watch);
        if (json_at(pod, "metadata", "deletionTimestamp"))
                note_deletion(x->job);
        return 0;
}

static int advance(struct interruption *x, struct error *e) {
        int r;

        if ((r = connect_once(x->job, &x->kube, e)) < 0)
                return r;
        if (x->state == HALT_JOB_UNSEEN) {
                if ((r = watch_controller(x, e)) < 0)
                        return r;
        }
        if ((r = read_state(x, e)) < 0 || x->state != HALT_JOB_RUNNING)
                return r;
        if ((r = delete_pod(x, e)) < 0)
                return r;
        note_deletion(x->job);
        return read_state(x, e);
}

bool halt_job_interrupt(struct halt_job *j, struct error *e) {
        /* The program keeps at least half of the stage's time. */
        const unsigned limit_s = MIN(CONTROLLER_S, wait_left_s(j->limit) / 2);
        CLEANUP(interruption_done)
        struct interruption x = { .job = j,
                                  .limit = wait_begin(limit_s * UINT64_C(1000000), POLL_MS),
                                  .state = HALT_JOB_RUNNING };

        restart_watch(&x);
        do {
                if (advance(&x, e) < 0) {
                        if (!j->api_responds && wait_seconds(&x.limit) >= PROBE_S)
                                return false;
                        change_server(j, &x.kube);
                        restart_watch(&x);
                } else if (x.state == HALT_JOB_HOST_PID) {
                        error_set(e, EXIT_FAILED, "it has hostPID, and may have requested this shutdown");
                        return false;
                } else if (x.state == HALT_JOB_RUNNING || x.state == HALT_JOB_UNSEEN)
                        error_set(e, EXIT_FAILED, "the Job controller has not reacted to its deletion");
                else
                        return true;
        } while (wait_more(&x.limit));
        return false;
}

/* ---- after the stop ---- */

enum report_result { REPORT_DONE, REPORT_LATER };

/* A success that overtakes a slow Job controller would complete a Job with default settings. */
static bool is_too_early(const struct halt_job *j, const json_t *pod, const char *phase) {
        return !strcmp(phase, "Succeeded") && !wait_is_over(&j->since_deletion) &&
               halt_job_state_of(pod, &(struct halt_job_watch){ 0 }) == HALT_JOB_UNSEEN;
}

/* Returns an enum report_result, or a negative errno with *e. */
static int report(const struct halt_job *j, struct kube *k, const struct halt_exit *exits, size_t n,
                  struct error *e) {
        const struct kube_ref ref = ref_of(j);
        CLEANUP(jread_decref) json_t *pod = NULL, *patch = NULL;
        const char *phase;
        int r = read_pod(j, k, &pod, e);

        if (r < 0)
                return r;
        if (halt_job_state_of(pod, &(struct halt_job_watch){ 0 }) == HALT_JOB_NONE)
                return REPORT_DONE;
        for (size_t i = 0; i < n; i++)
                if (halt_job_note_exit(pod, &exits[i]) < 0)
                        return error_memory(e);
        if (!(phase = halt_job_final_phase(pod)))
                return REPORT_DONE;
        if (is_too_early(j, pod, phase))
                return REPORT_LATER;
        patch = json_pack("{s:{s:s}, s:O}", "metadata", "uid", j->container->pod_uid, "status",
                          json_object_get(pod, "status"));
        if (!patch || json_object_set_new(json_object_get(patch, "status"), "phase", json_string(phase)) < 0)
                return error_memory(e);
        if ((r = kube_patch_status(k, &ref, patch, e)) < 0)
                return r;
        halt_print("reported the pod %s/%s as %s", ref.namespace, ref.name, phase);
        return REPORT_DONE;
}

void halt_job_report(struct halt_job *j, const struct halt_exit *exits, size_t n) {
        struct waiting patience = wait_begin(REPORT_S * UINT64_C(1000000), POLL_MS);
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (!j->deleted)
                return;
        do {
                int r = connect_once(j, &k, &e);

                if (r == 0)
                        r = report(j, k, exits, n, &e);
                if (r == REPORT_DONE)
                        return;
                if (r == REPORT_LATER) {
                        error_set(&e, EXIT_FAILED, "the time for this stage has run out");
                        patience = wait_begin(REPORT_S * UINT64_C(1000000), POLL_MS);
                } else
                        change_server(j, &k);
        } while (!wait_is_over(j->limit) && wait_more(&patience));
        halt_print("warning: the Job of the pod %s/%s learns its result only after the boot: %s",
                   j->container->namespace, j->container->pod, e.message);
}
