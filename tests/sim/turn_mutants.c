/* Shows that the simulation can fail: the same sources of the turn, compiled so that their rules can be left
 * out (agent/lifecycle/maintenance/lock_rules.h), go through random histories with each rule left out in
 * turn, or with those together that mask one another. For each, some histories must violate a claim. Exit
 * status 0: so it is; 1: a rule that nobody misses; 3: wrong use. */
#include "agent/lifecycle/maintenance/lock_rules.h"
#include "tests/sim/turn_batch.h"

#include <stdlib.h>
#include <string.h>

uint64_t lock_rules_off, *ts_rules_off = &lock_rules_off;

#define RULE(name) (UINT64_C(1) << LOCK_RULE_##name)

enum { CHUNK = 100, ENOUGH = 3 }; /* seeds at a time; violating seeds after which the next rule's turn is */

static const struct rule {
        const char *name, *without;
        unsigned number;
} rules[] = {
#define X(name, number, without) { #name, without, number },
        LOCK_RULES(X)
#undef X
};

/* CONFIRM and RETAKE are missed only without BUSY, too: who has a turn while another goes on with its step
 * sees that, and gives it back. */
static uint64_t mask_of(unsigned rule) {
        return UINT64_C(1) << rule | (rule == LOCK_RULE_CONFIRM || rule == LOCK_RULE_RETAKE ? RULE(BUSY) : 0);
}

static void print_names(uint64_t mask) {
        int column = 0;

        for (unsigned r = 0; r < LOCK_N_RULES; r++)
                if (mask >> r & 1)
                        column += printf("%s%2u %s", column > 0 ? " + " : "", rules[r].number, rules[r].name);
        printf("%*s", column < 28 ? 28 - column : 1, "");
}

static bool try_one(uint64_t mask, uint64_t most) {
        struct ts_sum all = { 0 }, b;

        lock_rules_off = mask;
        for (uint64_t from = 1; from <= most && all.violating < ENOUGH; from += CHUNK) {
                if (ts_batch(from, from + CHUNK - 1, ts_cores(), mask, &b) < 0) {
                        fputs("turn_mutants: a worker died\n", stderr);
                        return false;
                }
                ts_sum_add(&all, &b);
        }
        print_names(mask);
        printf("%4llu of %5llu ", (unsigned long long)all.violating, (unsigned long long)all.histories);
#define X(name, text) printf(" " #name " %-4llu", (unsigned long long)all.violations[TS_##name]);
        TS_CLAIMS(X)
#undef X
        puts(all.violating > 0 ? "" : " <-- NOBODY MISSES IT");
        return all.violating > 0;
}

/* The story of one seed without a rule, to see how it goes wrong. */
static int tell(const char *name, uint64_t seed) {
        struct ts_world *w = calloc(1, sizeof *w);
        int r = 3;

        for (unsigned k = 0; k < LOCK_N_RULES && w; k++)
                if (strcmp(rules[k].name, name) == 0) {
                        lock_rules_off = mask_of(k);
                        ts_history(w, seed, stdout);
                        r = 0;
                }
        free(w);
        return r;
}

int main(int argc, char **argv) {
        uint64_t most = argc == 2 ? strtoull(argv[1], NULL, 10) : 20000;
        bool fine = true;

        if (argc == 4 && strcmp(argv[1], "--tell") == 0)
                return tell(argv[2], strtoull(argv[3], NULL, 10));
        if (argc > 2 || most == 0) {
                fputs("usage: turn_mutants [SEEDS]       at most so many for each rule (20000)\n"
                      "       turn_mutants --tell RULE SEED\n",
                      stderr);
                return 3;
        }
        for (unsigned r = 0; r < LOCK_N_RULES; r++)
                printf("%2u %-12s without it: %s\n", rules[r].number, rules[r].name, rules[r].without);
        puts("\nleft out, violating histories, claims:");
        for (unsigned r = 0; r < LOCK_N_RULES; r++)
                fine &= try_one(mask_of(r), most);
        return fine ? 0 : 1;
}
