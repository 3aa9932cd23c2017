/* Checks the claims of agent/state/keys/rules.h in random histories, and then that leaving out any rule
 * violates one.
 *
 *      key_sim SEED HISTORIES    exit status 0 if the claims hold and every rule is needed
 *      key_sim SEED              prints one history */
#include "tests/sim/key_world.h"

uint64_t key_rules_off;

enum { MUTANT_HISTORIES = 20000 };

#define TEXT(name, text) #name ": " text,
static const char *const claims[] = { KS_CLAIMS(TEXT) }, *const rules[] = { KEY_RULES(TEXT) };
#define COUNTER(name, text) text,
static const char *const counters[] = { KS_COUNTERS(COUNTER) };

/* Runs histories up to the first violation. Returns its claim, or KS_N_CLAIMS; *seed is then its seed. */
static size_t search(unsigned long *seed, unsigned long n, unsigned long count[KS_N_COUNTERS]) {
        struct ks_world w;

        for (; n > 0; n--, ++*seed) {
                ks_history(&w, *seed, NULL);
                for (size_t i = 0; i < KS_N_COUNTERS; i++)
                        count[i] += w.count[i];
                for (size_t i = 0; i < KS_N_CLAIMS; i++)
                        if (w.violated[i])
                                return i;
        }
        return KS_N_CLAIMS;
}

static bool claims_hold(unsigned long seed, unsigned long n) {
        unsigned long count[KS_N_COUNTERS] = { 0 };
        const size_t violated = search(&seed, n, count);
        bool all_happened = true;

        if (violated < KS_N_CLAIMS) {
                printf("VIOLATED %s\nto see it: key_sim %lu\n", claims[violated], seed);
                return false;
        }
        for (size_t i = 0; i < KS_N_COUNTERS; i++) {
                printf("%10lu  %s%s\n", count[i], counters[i], count[i] ? "" : "  <-- NEVER");
                all_happened &= count[i] > 0;
        }
        for (size_t i = 0; i < KS_N_CLAIMS; i++)
                printf("holds in %lu histories: %s\n", n, claims[i]);
        return all_happened;
}

static bool is_needed(size_t rule, unsigned long first) {
        unsigned long count[KS_N_COUNTERS] = { 0 }, seed = first;
        size_t violated;

        key_rules_off = UINT64_C(1) << rule;
        violated = search(&seed, MUTANT_HISTORIES, count);
        if (violated == KS_N_CLAIMS)
                printf("NOT NEEDED: %s\n", rules[rule]);
        else
                printf("%.*s fails in history %lu without %s\n", (int)strcspn(claims[violated], ":"),
                       claims[violated], seed - first + 1, rules[rule]);
        return violated < KS_N_CLAIMS;
}

int main(int argc, char **argv) {
        const unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;
        struct ks_world w;
        bool fine;

        if (argc == 2) {
                ks_history(&w, seed, stdout);
                return 0;
        }
        if (argc != 3) {
                fputs("usage: key_sim SEED [HISTORIES]\n", stderr);
                return 3;
        }
        fine = claims_hold(seed, strtoul(argv[2], NULL, 10));
        for (size_t rule = 0; rule < KEY_N_RULES; rule++)
                fine &= is_needed(rule, seed);
        return !fine;
}
