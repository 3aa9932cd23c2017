/* The operations. A removal is the product's evacuation_run(). The others make the calls of
 * agent/lifecycle/rollout/apply/vacate.c and agent/lifecycle/node/workers/api.c. */
#include "agent/lifecycle/remove/evacuation.h"
#include "tests/sim/leave_world.h"
#include <signal.h>

#define SECOND_US INT64_C(1000000)

enum { STACK_SIZE = 256 << 10, DRAIN_S = 1000, REMOVAL_S = 150, VERIFY_S = 120 };

static ucontext_t scheduler;

void work_sleep(int64_t seconds) {
        struct work *w = world.current;

        if (w->signaled)
                return;
        w->wakes_s = world.now_s + seconds;
        swapcontext(&w->context, &scheduler);
}

static void stay_out(const char *node, int64_t seconds) {
        struct error e;

        for (const int64_t end_s = world.now_s + seconds; world.now_s < end_s; work_sleep(POLL_S))
                (void)sequence_renew(NULL, node, &e);
}

static void drain_all(const char *renewed) {
        const int64_t end_s = world.now_s + DRAIN_S;
        bool drained = false;
        struct error e;

        while (!drained && world.now_s < end_s) {
                drained = true;
                for (int node = 0; node < NODES; node++)
                        if (world.current->out >> node & 1)
                                drained &=
                                        drain_node(NULL, &(struct drain){ .node = node_name(node) }, &e) > 0;
                stay_out(renewed, 1);
        }
}

static void come_back(const char *name, int64_t stale_before_s) {
        struct error e;

        for (int node = 0; node < NODES; node++)
                if (world.current->out >> node & 1)
                        world.nodes[node].cordoned = false;
        while (sequence_return(NULL, name, stale_before_s, &e) < 0)
                work_sleep(1);
        oracle_returns(world.current);
}

/* The master is silent meanwhile. */
static void reboot(int node) {
        node_power_off(node, between(5, one_in(2) ? 30 : 400), world.current->recorded);
        work_sleep(world.nodes[node].boots_s - world.now_s);
}

static void maintain(struct work *w) {
        struct sequence_memory memory = { 0 };
        struct sequence_node node = { .name = node_name(w->node), .drains = w->drains };
        const struct sequence s = { .nodes = &node,
                                    .n_nodes = 1,
                                    .timeout_us = w->timeout_s * SECOND_US,
                                    .repairs = w->repairs,
                                    .memory = &memory };
        int64_t stale_before_s = 0;
        struct error e;

        while (world.lock || !sequence_may_leave(&s, &e) || world.lock)
                work_sleep(between(POLL_S / 2, POLL_S));
        world.lock = w;
        do
                work_sleep(2);
        while (!sequence_leave(&s, &e));
        oracle_leaves(w->members);
        if (w->drains)
                drain_all(node.name);
        stay_out(node.name, one_in(8) ? 1500 : 10);
        if (world.nodes[w->node].on && !one_in(4)) { /* otherwise the operator has canceled the work */
                stale_before_s = time(NULL) - world.nodes[w->node].skew_s; /* its pods have no skew here */
                reboot(w->node);
        }
        come_back(node.name, stale_before_s);
        work_sleep(VERIFY_S);
        world.lock = NULL;
}

/* Returns the workers that have been updated, or no longer exist. */
static unsigned update_batch(struct work *w, unsigned left, size_t size) {
        struct sequence_memory memory = { 0 };
        struct sequence_node nodes[NODES];
        struct sequence s = { .nodes = nodes,
                              .batch = world.now_s,
                              .timeout_us = w->timeout_s * SECOND_US,
                              .memory = &memory };
        unsigned admitted = 0;
        struct error e;

        w->members = 0;
        for (int node = MASTERS; node < NODES && s.n_nodes < size; node++)
                if (left >> node & 1) {
                        nodes[s.n_nodes++] =
                                (struct sequence_node){ .name = node_name(node), .drains = w->drains };
                        w->members |= 1U << node;
                }
        w->node = node_by_name(nodes[0].name);
        while (!sequence_leave(&s, &e))
                work_sleep(between(1, 4));
        for (size_t i = 0; i < s.n_nodes; i++)
                admitted |= (unsigned)!nodes[i].postponed << node_by_name(nodes[i].name);
        oracle_leaves(admitted);
        if (w->drains)
                drain_all(NULL);
        stay_out(NULL, between(10, 60));
        come_back(NULL, 0);
        return admitted;
}

static void upgrade(struct work *w) {
        const size_t size = (size_t)between(1, 3);

        for (unsigned left = (1U << NODES) - (1U << MASTERS); left; work_sleep(1))
                left &= ~update_batch(w, left, size);
}

static void remove_node(struct work *w) {
        const struct evacuation x = { .node = node_name(w->node),
                                      .options = { .timeout_us = REMOVAL_S * SECOND_US,
                                                   .application_timeout_us = w->timeout_s * SECOND_US } };
        struct error e;
        const int r = evacuation_run(&x, &e);

        if (r < 0 && !w->signaled)
                oracle_removal_failed(REMOVAL_S);
        oracle_returns(w);
        if (r == 0)
                node_delete(w->node);
}

static void end(struct work *w) {
        w->running = false;
        w->ended_s = world.now_s;
}

static void run(void) {
        static void (*const bodies[])(struct work *) = { maintain, upgrade, remove_node };

        bodies[world.current->kind](world.current);
        end(world.current);
}

static void resume(struct work *w) {
        world.current = w;
        swapcontext(&scheduler, &w->context);
}

/* One command runs for each node, and one rollout at a time. */
static void start(enum work_kind kind, int node) {
        static char stacks[WORKS][STACK_SIZE];
        struct work *w = world.works;

        for (const struct work *other = world.works; other < world.works + WORKS; other++)
                if (other->running && other->kind == kind && (kind == WORK_UPGRADE || other->node == node))
                        return;
        while (w < world.works + WORKS && w->wakes_s)
                w++;
        if (w == world.works + WORKS || !world.nodes[node].exists)
                return;
        *w = (struct work){ .kind = kind,
                            .running = true,
                            .drains = !one_in(3),
                            .repairs = kind == WORK_MAINTENANCE && one_in(10),
                            .node = node,
                            .master = node % MASTERS,
                            .members = 1U << node,
                            .timeout_s = one_in(5) ? between(300, 1800) : 0,
                            .wakes_s = world.now_s };
        trace("work %d starts: kind %d on %s, drains %d, repairs %d, limit %d", (int)(w - world.works),
              (int)kind, node_name(node), w->drains, w->repairs, (int)w->timeout_s);
        getcontext(&w->context);
        w->context.uc_stack = (stack_t){ .ss_sp = stacks[w - world.works], .ss_size = STACK_SIZE };
        w->context.uc_link = &scheduler;
        makecontext(&w->context, run, 0);
}

void work_start_random(void) {
        const enum work_kind kind = one_in(2) ? WORK_MAINTENANCE : one_in(2) ? WORK_UPGRADE : WORK_REMOVAL;

        for (int n = one_in(2) ? 3 : 1; n > 0; n--)
                start(kind, (int)(kind == WORK_MAINTENANCE ? between(0, MASTERS - 1)
                                                           : between(MASTERS, NODES - 1)));
}

/* A service completes the work of a master that has the lock, and another master takes over a rollout. */
void work_interrupt_random(void) {
        struct work *w = &world.works[between(0, WORKS / 2)];
        void (*handler)(int) = w->handler;

        if (!w->running || w->kind == WORK_UPGRADE || w == world.lock)
                return;
        world.totals->interruptions++;
        w->signaled = w->kind == WORK_REMOVAL && one_in(2);
        trace("work %d is %s", (int)(w - world.works), w->signaled ? "interrupted" : "killed");
        if (w->signaled && handler) {
                handler(SIGINT);
                resume(w);
                handler(0); /* all removals share the variable that it sets */
                return;
        }
        world.nodes[w->node].cordoned &= !w->out; /* the operator runs `kubectl uncordon` */
        oracle_returns(w);
        end(w);
}

bool work_step(void) {
        bool any = false;

        for (struct work *w = world.works; w < world.works + WORKS; w++) {
                if (w->running && world.now_s >= w->wakes_s)
                        resume(w);
                any |= w->running;
        }
        return any;
}
