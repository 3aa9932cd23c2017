/* The claims of agent/lifecycle/maintenance/lock_rules.h in each order of three masters' steps towards one
 * change, and in random histories of everything that can go wrong in years. Exit status 0: they hold, and all
 * kinds of trouble have happened; 1: not so; 3: wrong use. */
#include "tests/sim/turn_batch.h"
#include "tests/unit/seed.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static const char usage[] = "usage: turn_sim [--seeds FROM-TO | --seed N] [--no-orders]\n"
                            "  --seeds FROM-TO   random histories (1-5000)\n"
                            "  --seed N          the story of one\n"
                            "  --no-orders       random histories alone, however rare something is in them\n";

uint64_t *ts_rules_off;

static const struct {
        const char *name;
        enum lock_step step;
        enum ts_truth truth;
        unsigned faults, long_faults; /* the second in the full case */
} orders[] = {
        { "API server restarts", LOCK_STEP_APISERVER, TS_GOOD, 0, 1 },
        { "API server does not start", LOCK_STEP_APISERVER, TS_CRASHES, 0, 1 },
        { "API server dies later", LOCK_STEP_APISERVER, TS_DIES_LATER, 1, 1 },
        { "scheduler restarts", LOCK_STEP_SCHEDULER, TS_GOOD, 0, 0 },
        { "etcd restarts", LOCK_STEP_ETCD, TS_GOOD, 0, 0 },
        { "etcd is defragmented", LOCK_STEP_DEFRAGMENT, TS_GOOD, 0, 0 },
        { "machines reboot by command", LOCK_STEP_COMMAND, TS_GOOD, 1, 1 },
};

static double seconds(void) {
        struct timespec t;

        clock_gettime(CLOCK_MONOTONIC, &t);
        return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* 0: no claim is violated, and what does no harm reaches its end. */
static int one_order(unsigned k) {
        unsigned faults = test_is_full() ? orders[k].long_faults : orders[k].faults;
        double begin = seconds();
        struct ts_orders o;
        unsigned all = 0;

        ts_orders(orders[k].step, orders[k].truth, faults, &o);
        for (unsigned c = 0; c < TS_N_CLAIMS; c++)
                all += o.violations[c];
        printf("%12llu  states, %llu ends, %u violations: %s, %u fault (%.1f s)\n",
               (unsigned long long)o.states, (unsigned long long)o.ends, all, orders[k].name, faults,
               seconds() - begin);
        return all > 0 || o.cut || (orders[k].truth == TS_GOOD && o.ends == 0);
}

static bool all_orders(void) {
        int status, running = 0;
        bool fine = true;

        puts("three masters and one change, in each order, with a fault at each place:");
        fflush(stdout);
        for (unsigned k = 0; k < sizeof orders / sizeof orders[0] || running > 0;) {
                if (running < (int)ts_cores() && k < sizeof orders / sizeof orders[0]) {
                        pid_t pid = fork();

                        if (pid == 0) {
                                status = one_order(k);
                                fflush(stdout);
                                _exit(status);
                        }
                        if (pid < 0)
                                return false;
                        running++;
                        k++;
                } else {
                        fine &= wait(&status) > 0 && status == 0;
                        running--;
                }
        }
        return fine;
}

static bool report(const struct ts_sum *s, double took, bool rare) {
        static const char *const claims[] = {
#define X(name, text) #name "  " text,
                TS_CLAIMS(X)
#undef X
        };
        bool complete = true;

        printf("\n%llu random histories in %.1f s:\n", (unsigned long long)s->histories, took);
#define X(name, text)                                                                                        \
        printf("%12llu  %s%s\n", (unsigned long long)s->count.name, text,                                    \
               s->count.name ? "" : "  <-- NEVER");                                                          \
        complete &= s->count.name > 0;
        TS_COUNTERS(X)
#undef X
        puts("\nclaim, histories that violate it:");
        for (unsigned k = 0; k < TS_N_CLAIMS; k++)
                printf("%12llu  %s\n", (unsigned long long)s->violations[k], claims[k]);
        for (unsigned k = 0; k < s->n_bad; k++)
                printf("to see one: turn_sim --seed %llu\n", (unsigned long long)s->bad[k]);
        return s->violating == 0 && (complete || rare);
}

static bool range(const char *text, uint64_t *from, uint64_t *to) {
        char *end;

        *from = *to = strtoull(text, &end, 10);
        if (end != text && *end == '-')
                *to = strtoull(text = end + 1, &end, 10);
        return end != text && *end == '\0' && *from <= *to;
}

static int tell(uint64_t seed) {
        struct ts_world *w = calloc(1, sizeof *w);

        if (w)
                ts_history(w, seed, stdout);
        free(w);
        return 0;
}

int main(int argc, char **argv) {
        uint64_t from = 1, to = 5000;
        bool fine = true, rare = false;
        struct ts_sum sum;
        double begin;

        for (int k = 1; k < argc; k++) {
                bool one = strcmp(argv[k], "--seed") == 0;

                if (strcmp(argv[k], "--no-orders") == 0)
                        rare = true;
                else if ((one || strcmp(argv[k], "--seeds") == 0) && k + 1 < argc &&
                         range(argv[k + 1], &from, &to)) {
                        if (one)
                                return tell(from);
                        k++;
                } else {
                        fputs(usage, stderr);
                        return 3;
                }
        }
        if (!rare)
                fine = all_orders();
        begin = seconds();
        if (ts_batch(from, to, ts_cores(), 0, &sum) < 0) {
                fputs("turn_sim: a worker died\n", stderr);
                return 1;
        }
        return report(&sum, seconds() - begin, rare) && fine ? 0 : 1;
}
