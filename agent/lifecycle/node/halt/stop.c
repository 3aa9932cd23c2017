#include "agent/lifecycle/node/halt/stop.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/halt/hook.h"
#include "agent/lifecycle/node/halt/job.h"
#include "agent/lifecycle/node/halt/print.h"
#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>

enum { MIN_GRACE_S = 2 /* after the hook, as with the kubelet */, TURN_PAUSE_MS = 50, EXIT_PAUSE_MS = 250 };

enum method {
        METHOD_UNDECIDED,
        METHOD_SIGTERM,
        METHOD_SYSTEMD,
        METHOD_SIGKILL, /* in place of systemd, which would stop the pod after its storage */
};

struct task {
        const struct batch *batch;
        const struct cri_running *container;
        size_t turn;
        struct waiting grace;
        pthread_t thread;
        bool in_thread, failed;
        atomic_bool done;

        struct task *first; /* of the same pod. Only that task has the following fields */
        struct halt_job job;
        _Atomic(enum method) method;
};
struct batch {
        const struct halt_plan *plan;
        struct waiting limit;
        struct task *v;
        size_t n;
};

static void warn(const struct cri_running *x, const char *what, const struct error *e) {
        halt_print("warning: %s container %s in %s/%s: %s", what, x->name, x->namespace, x->pod, e->message);
}

static struct waiting begin_grace(const struct cri_running *x, unsigned limit_s) {
        return wait_begin(MIN(halt_grace_s(x), limit_s) * UINT64_C(1000000), TURN_PAUSE_MS);
}

static bool has_exited(const struct task *t, struct cri *cri, struct cri_exited *ret) {
        struct error unused;

        return cri && cri_container_result(cri, t->container->id, ret, &unused) > 0;
}

/* ---- one container ---- */

static bool has_turn(const struct task *t) {
        for (const struct task *other = t->batch->v; other < t->batch->v + t->batch->n; other++)
                if (other->turn < t->turn && !other->done && other->first == t->first)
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

/* Sends no request to stop, neither by a hook nor by a signal, so an exit status of 0 is a real success. */
static int kill_after_grace(struct task *t, struct cri *cri, struct error *e) {
        struct cri_exited unused;

        t->grace.pause_ms = EXIT_PAUSE_MS;
        while (!has_exited(t, cri, &unused) && wait_more(&t->grace))
                ;
        return cri_container_stop(cri, t->container->id, 0, e);
}

static int end_container(struct task *t, struct cri *cri, struct error *e) {
        while (t->first->method == METHOD_UNDECIDED)
                wait_pause(TURN_PAUSE_MS);
        if (t->first->method == METHOD_SYSTEMD)
                return 0;
        if (t->first->method == METHOD_SIGKILL && t->turn == 0)
                return kill_after_grace(t, cri, e);
        if (t->first->job.deleted) /* the wait for the Job controller is not the program's time */
                t->grace = begin_grace(t->container, wait_left_s(&t->batch->limit));
        return stop_container(t, cri, e);
}

/* ---- a Job's pod ---- */

/* The pod may have completed since it was listed. */
static bool is_working(const struct task *first, struct cri *cri) {
        struct cri_exited unused;

        for (const struct task *t = first; t < first->batch->v + first->batch->n; t++)
                if (t->first == first && t->turn == 0 && !has_exited(t, cri, &unused))
                        return true;
        return false;
}

static enum method interrupt_job(struct task *first, struct cri *cri) {
        const struct cri_running *x = first->container;
        struct error why;
        bool served;

        if (!is_working(first, cri) || halt_job_interrupt(&first->job, &why))
                return METHOD_SIGTERM;
        served = halt_has_served_volume(first->batch->plan->containers, x);
        halt_print("the pod %s/%s %s, so that its Job does not complete by mistake: %s", x->namespace, x->pod,
                   served ? "is killed after its grace period" : "is left to systemd", why.message);
        return served ? METHOD_SIGKILL : METHOD_SYSTEMD;
}

/* The last task reports, so that it does not wait for one that has no thread yet. */
static bool reports_job(const struct task *t) {
        for (const struct task *other = t + 1; other < t->batch->v + t->batch->n; other++)
                if (other->first == t->first)
                        return false;
        return t->first->method == METHOD_SIGTERM && t->first->job.deleted;
}

static void report_job(const struct task *last, struct cri *cri) {
        CLEANUP(freep) struct halt_exit *exits = calloc(last->batch->n, sizeof *exits);
        size_t n = 0;

        if (!exits)
                return;
        for (const struct task *t = last->first; t <= last; t++) {
                if (t->first != last->first)
                        continue;
                while (!t->done)
                        wait_pause(TURN_PAUSE_MS);
                if (!has_exited(t, cri, &exits[n].result))
                        return;
                exits[n++].container = t->container->name;
        }
        halt_job_report(&last->first->job, exits, n);
}

/* ---- the stage ---- */

static void *run_task(void *userdata) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct task *t = userdata;
        struct error e;
        int r = cri_new(t->batch->plan->socket, &cri, &e);

        if (t->first == t && t->method == METHOD_UNDECIDED)
                t->method = interrupt_job(t, cri);
        t->failed = r < 0 || end_container(t, cri, &e) < 0;
        if (t->failed)
                warn(t->container, "failed to stop the", &e);
        t->done = true;
        if (reports_job(t))
                report_job(t, cri);
        return NULL;
}

static void add_task(struct batch *b, const struct cri_running *x, unsigned limit_s) {
        const struct halt_pod pod = halt_pod_of(b->plan->pods, x);
        struct task *t = &b->v[b->n++];

        t->batch = b;
        t->container = x;
        t->turn = halt_turn_of(&pod, x->name);
        t->grace = begin_grace(x, limit_s);
        for (t->first = b->v; strcmp(t->first->container->pod_uid, x->pod_uid) != 0;)
                t->first++;
        t->job = (struct halt_job){
                .api = &b->plan->api, .container = x, .limit = &b->limit, .api_responds = b->plan->pods->n > 0
        };
        t->method = pod.of_job ? METHOD_UNDECIDED : METHOD_SIGTERM;
}

struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s) {
        const struct cri_running_list *all = plan->containers;
        CLEANUP(freep) struct task *tasks = calloc(all->n + 1, sizeof *tasks);
        struct batch b = { .plan = plan, .limit = wait_begin(limit_s * UINT64_C(1000000), 0), .v = tasks };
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
                if (tasks[i].failed)
                        result.failed++;
                else if (tasks[i].first->method == METHOD_SYSTEMD)
                        result.left++;
                else
                        result.stopped++;
        }
        return result;
}
