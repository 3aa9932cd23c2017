/* A rollout with the waits of agent/lifecycle/rollout/apply/pace.h, whose change crashes a component on some
 * of the masters after it has become healthy. No other fault happens, so nothing excuses an outage (claim
 * S8).
 *
 * This file plays the record in etcd: it gives the change to one master after the other, and after a late
 * failure it asks that master for the rollback. */
#include "tests/sim/turn_world.h"

enum { CHANGE, ROLLBACK };
enum { DURATION_S = 3000, LATE_S = 60, CANARY_LATE_S = 120 };

static void plan(struct ts_world *w) {
        enum lock_step step = ts_random(w, 2) ? LOCK_STEP_ETCD : LOCK_STEP_APISERVER;
        bool canary_fails = ts_random(w, 4) == 0;

        w->n_changes = 2;
        w->changes[CHANGE] = (struct ts_change){
                .due = { .step = step, .change = "generation 2", .can_roll_back = true, .by_command = true },
                .truth = TS_DIES_LATER,
                .on = true
        };
        w->changes[ROLLBACK] = (struct ts_change){
                .due = { .step = step, .change = "generation 2, back", .by_command = true }, .on = true
        };
        for (unsigned n = 0; n < w->n; n++) {
                struct ts_part *p = &w->nodes[n].parts[CHANGE];

                p->spared = !canary_fails && (n == 0 || ts_random(w, 4) == 0);
                p->lives_us = TS_S(1) + ts_random(w, TS_S((n == 0 ? CANARY_LATE_S : LATE_S) - 1));
                p->settle = n == 0                   ? LOCK_SETTLE_FULL
                            : step == LOCK_STEP_ETCD ? LOCK_SETTLE_HALF
                                                     : LOCK_SETTLE_BRIEF;
                w->nodes[n].parts[ROLLBACK].settle =
                        p->settle == LOCK_SETTLE_FULL ? LOCK_SETTLE_HALF : p->settle;
        }
}

static bool is_verified(const struct ts_node *d) {
        return d->parts[CHANGE].applied && d->disk.phase == LOCK_IDLE;
}

/* Returns true if a master that observes has seen its component crash. */
static bool observe(struct ts_world *w) {
        bool failed = false;

        for (unsigned n = 0; n < w->n; n++) {
                struct ts_node *d = &w->nodes[n];

                if (!is_verified(d) || w->now_us < d->api_end_us)
                        continue;
                ts_tell(w, n, "reports a late failure");
                w->count.late++;
                d->parts[CHANGE].applied = d->parts[CHANGE].wanted = false;
                d->parts[ROLLBACK].wanted = failed = true;
        }
        return failed;
}

static bool is_served(const struct ts_world *w) {
        for (unsigned n = 0; n < w->n; n++)
                if (ts_answers(w, n))
                        return true;
        return false;
}

static void judge_end(struct ts_world *w) {
        for (unsigned n = 0; n < w->n; n++) {
                if (!ts_well(w, n))
                        ts_violated(w, TS_S8, n, "is not rolled back");
                if (n > 0 && w->nodes[n].parts[CHANGE].acted && !w->nodes[0].parts[CHANGE].spared)
                        ts_violated(w, TS_S8, n, "has got a change that crashes on the canary");
        }
}

void ts_rollout(struct ts_world *w) {
        unsigned next = 0;

        ts_init(w, ts_random(w, 4) ? 3 : 5, w->random);
        w->quiet = true;
        w->count.rollouts++;
        plan(w);
        for (unsigned s = 0; s < DURATION_S; s++) {
                if (observe(w))
                        for (next = 0; next < w->n; next++) /* the rollout halts */
                                w->nodes[next].parts[CHANGE].wanted = false;
                if (next < w->n && (next == 0 || is_verified(&w->nodes[next - 1]))) {
                        w->nodes[next].parts[CHANGE].wanted = true;
                        if (!w->nodes[next].decided) /* its watch on the record wakes it */
                                w->nodes[next].at_us = w->now_us;
                        next++;
                }
                ts_run(w, w->now_us + TS_S(1));
                if (!is_served(w)) {
                        ts_violated(w, TS_S8, 0,
                                    ts_quorum(w) ? "no API server is left" : "etcd has no quorum");
                        return;
                }
        }
        judge_end(w);
}
