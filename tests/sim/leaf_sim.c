/* The claims of agent/lifecycle/certs/leaf_rules.h in random histories, then with each rule left out. Exit
 * status 0: they hold, all kinds of trouble have happened, and each rule is missed; 1: not so; 3: wrong use.
 */
#include "agent/lifecycle/certs/leaf_rules.h"
#include "tests/sim/leaf_world.h"

uint64_t leaf_rules_off;

enum { MOST = 100000 }; /* histories without a rule */
enum { ENOUGH = 3 };    /* violating histories, after which no more are needed */

#define X(name, text) { #name, text },
static const struct {
        const char *name, *text;
} claims[] = { LS_CLAIMS(X) }, counters[] = { LS_COUNTERS(X) };
#undef X
#define X(name, number, without) { #name, without, number },
static const struct {
        const char *name, *without;
        unsigned number;
} rules[] = { LEAF_RULES(X) };
#undef X

struct sum {
        unsigned long histories, violating, seeds[ENOUGH], violations[LS_N_CLAIMS], count[LS_N_COUNTERS];
};

static struct sum batch(unsigned long from, unsigned long n) {
        struct sum s = { 0 };
        struct ls_world w;

        for (; s.histories < n && s.violating < ENOUGH; s.histories++) {
                ls_history(&w, from + s.histories, NULL);
                for (size_t k = 0; k < LS_N_CLAIMS; k++)
                        s.violations[k] += w.violated[k];
                for (size_t k = 0; k < LS_N_COUNTERS; k++)
                        s.count[k] += w.count[k];
                if (memchr(w.violated, true, sizeof w.violated))
                        s.seeds[s.violating++] = from + s.histories;
        }
        return s;
}

static bool with_all_rules(unsigned long from, unsigned long n) {
        struct sum s = batch(from, n);
        bool fine = s.violating == 0;

        printf("%lu random histories of three years:\n", s.histories);
        for (size_t k = 0; k < LS_N_COUNTERS; k++) {
                printf("%12lu  %s%s\n", s.count[k], counters[k].text, s.count[k] ? "" : "  <-- NEVER");
                fine &= s.count[k] > 0;
        }
        puts("\nclaim, histories that violate it:");
        for (size_t k = 0; k < LS_N_CLAIMS; k++)
                printf("%12lu  %s  %s\n", s.violations[k], claims[k].name, claims[k].text);
        for (size_t k = 0; k < s.violating; k++)
                printf("to see one: leaf_sim %lu\n", s.seeds[k]);
        return fine;
}

static bool without(size_t rule, unsigned long from) {
        struct sum s;

        leaf_rules_off = UINT64_C(1) << rule;
        s = batch(from, MOST);
        printf("%u %-10s %2lu of %5lu ", rules[rule].number, rules[rule].name, s.violating, s.histories);
        for (size_t k = 0; k < LS_N_CLAIMS; k++)
                printf(" %s %-2lu", claims[k].name, s.violations[k]);
        printf("  %s%s\n", rules[rule].without, s.violating ? "" : "  <-- NOBODY MISSES IT");
        return s.violating > 0;
}

int main(int argc, char **argv) {
        unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 0,
                      n = argc > 2 ? strtoul(argv[2], NULL, 10) : 0;
        struct ls_world w;
        bool fine;

        if (argc == 2 && seed > 0) {
                ls_history(&w, seed, stdout);
                return 0;
        }
        if (argc != 3 || n == 0) {
                fputs("usage: leaf_sim SEED HISTORIES    so many, from that seed on\n"
                      "       leaf_sim SEED              the story of one\n",
                      stderr);
                return 3;
        }
        fine = with_all_rules(seed, n);
        puts("\nleft out, violating histories, claims:");
        for (size_t rule = 0; rule < LEAF_N_RULES; rule++)
                fine &= without(rule, seed);
        return fine ? 0 : 1;
}
