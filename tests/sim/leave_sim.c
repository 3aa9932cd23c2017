/* Checks the invariants of leave_plants.h in random histories, and then that each planted fault violates one.
 *
 *      leave_sim SEED HISTORIES [FIRST-FAULT]    exit status 0 if the invariants hold and every fault is
 * found leave_sim SEED                            prints one history */
#include "tests/sim/leave_world.h"
#include <stdarg.h>

enum { QUIET_S = 2400, EVENTS_S = 2400, END_S = 12 * 3600, PLANT_HISTORIES = 5000 };

static const char *const invariants[] = { "none", "safe", "necessary", "bounded", "clean", "fair" };

struct world world;
int leave_plant;

PRINTF_LIKE(1, 0) static void trace_list(const char *format, va_list ap) {
        printf("[%5lld] ", (long long)world.now_s);
        vprintf(format, ap);
        putchar('\n');
}

void trace(const char *format, ...) {
        va_list ap;

        va_start(ap, format);
        if (world.traces)
                trace_list(format, ap);
        va_end(ap);
}

static void trace_replica(const struct app *a, const struct replica *r) {
        const struct pod *p = r->pod ?: &(struct pod){ .node = NO_NODE };

        trace("  app%d-%d: pod %d on \"%s\", running %d, ready %d, created %lld, deleted %lld, changed %lld, "
              "down since %lld, planned %d",
              (int)(a - world.apps), (int)(r - a->replicas), r->pod != NULL, node_name(p->node),
              p->status.running, p->status.ready, (long long)p->created_s, (long long)p->deleted_s,
              (long long)r->touched_s, (long long)r->down_s, r->planned);
}

static void trace_state(void) {
        for (int node = 0; node < MASTERS; node++)
                trace("  the clock of %s is %lld s ahead", node_name(node),
                      (long long)world.nodes[node].skew_s);
        for (const struct app *a = world.apps; a < world.apps + world.n_apps; a++)
                for (int i = 0; a->kind != APP_JOB && i < a->wanted; i++)
                        trace_replica(a, &a->replicas[i]);
        trace("  %s", world.record ?: "no record");
}

void violate(enum invariant invariant, const char *format, ...) {
        va_list ap;

        if (world.violated)
                return;
        world.violated = invariant;
        trace_state();
        trace("work %d violates \"%s\":", (int)(world.current - world.works), invariants[invariant]);
        va_start(ap, format);
        if (world.traces)
                trace_list(format, ap);
        va_end(ap);
}

static void world_done(void) {
        for (struct pod *p = world.pods; p < world.pods + PODS; p++)
                json_decref(p->object);
        for (struct app *a = world.apps; a < world.apps + APPS; a++)
                json_decref(a->object);
        absences_done(&world.parsed_record);
        free(world.record);
}

static enum invariant run_history(unsigned long seed, struct totals *totals, bool traces) {
        int64_t calm_s;
        bool works = true;

        world = (struct world){ .random = seed, .now_s = 1, .totals = totals, .traces = traces };
        calm_s = between(100, 1000);
        cluster_create();
        for (; world.now_s < QUIET_S; world.now_s += POLL_S)
                cluster_step();
        for (; !world.violated && (works || world.now_s < QUIET_S + EVENTS_S); world.now_s++) {
                const bool has_events = world.now_s < QUIET_S + EVENTS_S;

                if (has_events && one_in(calm_s))
                        cluster_disturb();
                if (world.lock && world.lock->out && !world.lock->drains && one_in(100))
                        cluster_move_pod();
                cluster_step();
                if (has_events && one_in(600))
                        work_start_random();
                if (one_in(80))
                        work_interrupt_random();
                works = work_step();
                if (world.now_s > END_S)
                        violate(INVARIANT_BOUNDED, "the operations never end");
        }
        world_done();
        return world.violated;
}

static bool invariants_hold(unsigned long first, unsigned long n) {
        struct totals t = { 0 };
        unsigned long failures = 0;

        for (unsigned long seed = first; seed < first + n; seed++)
                if (run_history(seed, &t, false) && ++failures <= 20)
                        printf("VIOLATED %s. To see it: leave_sim %lu\n", invariants[world.violated], seed);
        printf("%lu of %lu histories violate an invariant: %lu departures, %lu waits, %lu of them for the "
               "whole limit, %lu interruptions\n",
               failures, n, t.departures, t.waits, t.limits, t.interruptions);
        return failures == 0 && t.waits > t.limits && t.limits > 0 && t.interruptions > 0;
}

/* The search always starts with the first seed, so that its duration does not vary. */
static bool fault_is_found(const struct leave_fault *fault) {
        for (unsigned long seed = 1; seed <= PLANT_HISTORIES; seed++)
                if (run_history(seed, &(struct totals){ 0 }, false) == fault->violates) {
                        printf("\"%s\" fails in history %lu if %s\n", invariants[fault->violates], seed,
                               fault->text);
                        return true;
                }
        printf("NOT FOUND: %s\n", fault->text);
        return false;
}

int main(int argc, char **argv) {
        const unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 1;
        bool passed;

        setvbuf(stdout, NULL, _IOLBF, 0);
        if (argc < 3)
                return run_history(seed, &(struct totals){ 0 }, true) != INVARIANT_NONE;
        if (!invariants_hold(seed, strtoul(argv[2], NULL, 10)))
                return 1;
        passed = true;
        for (leave_plant = argc > 3 ? (int)strtol(argv[3], NULL, 10) : 1; leave_faults[leave_plant - 1].text;
             leave_plant++)
                passed &= fault_is_found(&leave_faults[leave_plant - 1]);
        return !passed;
}
