#include "agent/lifecycle/node/halt/stop.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/halt/hook.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_pods.h"
#include <pthread.h>
#include <stdatomic.h>

enum { MIN_GRACE_S = 2 /* after the hook, as with the kubelet */, TURN_PAUSE_MS = 50 };

struct task {
        const struct batch *batch;
        const struct cri_running *container;
        size_t turn;
        bool completes, of_job; /* as in struct halt_pod */
        struct waiting grace;
        pthread_t thread;
        bool in_thread, failed;
        bool interrupted; /* it had work to complete */
        bool removed;
        atomic_bool done;
};
struct batch {
        const struct halt_plan *plan;
        struct task *v;
        size_t n;
};

static void warn(const struct cri_running *x, const char *what, const struct error *e) {
        flockfile(stdout);
        clean_line(stdout, "warning: %s container %s in %s/%s: %s", what, x->name, x->namespace, x->pod,
                   e->message);
        fflush(stdout);
        funlockfile(stdout);
}

static bool is_same_pod(const struct task *a, const struct task *b) {
        return !strcmp(a->container->pod_uid, b->container->pod_uid);
}

/* ---- one container ---- */

static bool has_turn(const struct task *t) {
        for (const struct task *other = t->batch->v; other < t->batch->v + t->batch->n; other++)
                if (other->turn < t->turn && !other->done && is_same_pod(other, t))
                        return false;
        return true;
}

static int stop_container(struct task *t, struct cri *cri, struct error *e) {
        const struct halt_plan *plan = t->batch->plan;
        unsigned left_s;

        if (halt_hook_run(cri, t->container, plan->node_ip, wait_left_s(&t->grace), e) < 0)
                warn(t->container, "the preStop hook failed for the", e);
        while (!has_turn(t) && wait_more(&t->grace))
                ;
        left_s = wait_left_s(&t->grace);
        return cri_container_stop(cri, t->container->id, left_s > MIN_GRACE_S ? left_s : MIN_GRACE_S, e);
}

/* A failure stays, because it is true, and so do the container's logs. */
static void discard_success(struct task *t, struct cri *cri) {
        struct cri_exited result;
        struct error e;

        if (cri_container_result(cri, t->container->id, &result, &e) > 0 && result.status != 0)
                return;
        t->removed = cri_container_remove(cri, t->container->id, &e) == 0;
        if (!t->removed)
                warn(t->container, "its pod may count as completed: failed to remove the interrupted", &e);
}

static int interrupt(struct task *t, struct cri *cri, struct error *e) {
        struct cri_exited result;
        int r;

        if (t->completes && t->turn == 0) {
                if (cri_container_result(cri, t->container->id, &result, e) > 0)
                        return 0; /* it has completed since it was listed */
                t->interrupted = true;
        }
        r = stop_container(t, cri, e);
        /* Also after a failure, because systemd's SIGTERM follows. */
        if (t->interrupted)
                discard_success(t, cri);
        return t->removed ? 0 : r;
}

/* ---- its pod ---- */

/* The last one, so that it does not wait for a task that has no thread yet. */
static bool concludes_pod(const struct task *t) {
        for (const struct task *other = t + 1; other < t->batch->v + t->batch->n; other++)
                if (is_same_pod(other, t))
                        return false;
        return t->completes;
}

static void conclude_pod(const struct task *t, struct cri *cri) {
        bool interrupted = false, removed = false, failed = false;
        struct error e;

        for (const struct task *other = t->batch->v; other <= t; other++) {
                if (!is_same_pod(other, t))
                        continue;
                while (!other->done)
                        wait_pause(TURN_PAUSE_MS);
                interrupted |= other->interrupted;
                removed |= other->removed;
                failed |= other->failed;
        }
        /* Only now, so that the replacement never runs beside it. */
        if (t->of_job && interrupted && !failed)
                halt_rerun_job(&t->batch->plan->api, t->container);
        /* With the restartPolicy Never, the kubelet starts nothing in a pod that has any container left. If
         * it had not reported the removed one as running, the pod would stay pending for ever. */
        if (removed && cri && cri_pod_remove_exited(cri, t->container->pod_uid, &e) < 0)
                warn(t->container, "failed to remove those that ran before the", &e);
}

static void *run_task(void *userdata) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct task *t = userdata;
        struct error e;

        t->failed = cri_new(t->batch->plan->socket, &cri, &e) < 0 || interrupt(t, cri, &e) < 0;
        if (t->failed)
                warn(t->container, "failed to stop the", &e);
        t->done = true;
        if (concludes_pod(t))
                conclude_pod(t, cri);
        return NULL;
}

/* ---- the stage ---- */

static void add_task(struct batch *b, const struct cri_running *x, unsigned limit_s) {
        const unsigned grace_s = halt_grace_s(x) < limit_s ? halt_grace_s(x) : limit_s;
        const struct halt_pod pod = halt_pod_of(b->plan->pods, x);
        struct task *t = &b->v[b->n++];

        t->batch = b;
        t->container = x;
        t->turn = halt_turn_of(&pod, x->name);
        t->completes = pod.completes;
        t->of_job = pod.of_job;
        t->grace = wait_begin(grace_s * UINT64_C(1000000), TURN_PAUSE_MS);
}

struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s) {
        const struct cri_running_list *all = plan->containers;
        CLEANUP(freep) struct task *tasks = calloc(all->n + 1, sizeof *tasks);
        struct batch b = { .plan = plan, .v = tasks };
        struct halt_result result = { 0 };

        for (size_t i = 0; i < all->n; i++) {
                if (halt_stage_of(all, plan->pods, &all->v[i]) != stage)
                        continue;
                if (tasks)
                        add_task(&b, &all->v[i], limit_s);
                else
                        result.failed++;
        }
        for (size_t i = 0; i < b.n; i++)
                tasks[i].in_thread = pthread_create(&tasks[i].thread, NULL, run_task, &tasks[i]) == 0;
        for (size_t i = 0; i < b.n; i++)
                if (!tasks[i].in_thread)
                        run_task(&tasks[i]);
        for (size_t i = 0; i < b.n; i++) {
                if (tasks[i].in_thread)
                        pthread_join(tasks[i].thread, NULL);
                result.failed += tasks[i].failed;
                result.stopped += !tasks[i].failed;
        }
        return result;
}
