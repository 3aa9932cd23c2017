#include "agent/lifecycle/node/halt/stop.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/halt/hook.h"
#include "agent/machine/runtime/cri_container.h"
#include <pthread.h>
#include <stdatomic.h>

enum { MIN_GRACE_S = 2 /* after the hook, as with the kubelet */, TURN_PAUSE_MS = 50 };

struct task {
        const struct batch *batch;
        const struct cri_running *container;
        size_t turn;
        struct waiting grace;
        pthread_t thread;
        bool in_thread, failed;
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

static bool has_turn(const struct task *t) {
        for (const struct task *other = t->batch->v; other < t->batch->v + t->batch->n; other++)
                if (other->turn < t->turn && !other->done &&
                    !strcmp(other->container->pod_uid, t->container->pod_uid))
                        return false;
        return true;
}

static int stop_container(struct task *t, struct error *e) {
        const struct halt_plan *plan = t->batch->plan;
        CLEANUP(cri_freep) struct cri *cri = NULL;
        unsigned left_s;
        int r = cri_new(plan->socket, &cri, e);

        if (r < 0)
                return r;
        if (halt_hook_run(cri, t->container, plan->node_ip, wait_left_s(&t->grace), e) < 0)
                warn(t->container, "the preStop hook failed for the", e);
        while (!has_turn(t) && wait_more(&t->grace))
                ;
        left_s = wait_left_s(&t->grace);
        return cri_container_stop(cri, t->container->id, left_s > MIN_GRACE_S ? left_s : MIN_GRACE_S, e);
}

static void *run_task(void *userdata) {
        struct task *t = userdata;
        struct error e;

        t->failed = stop_container(t, &e) < 0;
        if (t->failed)
                warn(t->container, "failed to stop the", &e);
        t->done = true;
        return NULL;
}

static void add_task(struct batch *b, const struct cri_running *x, unsigned limit_s) {
        const unsigned grace_s = halt_grace_s(x) < limit_s ? halt_grace_s(x) : limit_s;
        struct task *t = &b->v[b->n++];

        t->batch = b;
        t->container = x;
        t->turn = halt_turn_of(x, b->plan->sidecars);
        t->grace = wait_begin(grace_s * UINT64_C(1000000), TURN_PAUSE_MS);
}

struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s) {
        const struct cri_running_list *all = plan->containers;
        CLEANUP(freep) struct task *tasks = calloc(all->n + 1, sizeof *tasks);
        struct batch b = { .plan = plan, .v = tasks };
        struct halt_result result = { 0 };

        for (size_t i = 0; i < all->n; i++) {
                if (halt_stage_of(all, &all->v[i]) != stage)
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
