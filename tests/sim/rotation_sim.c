/* Checks the claims of agent/state/keys/rotation_rules.h in random histories, and then that leaving out any
 * rule violates one.
 *
 *      rotation_sim SEED HISTORIES    exit status 0 if the claims hold and every rule is needed
 *      rotation_sim SEED              prints one history */
#include "agent/state/keys/rules.h"
#include "tests/sim/rotation_world.h"

uint64_t rotation_rules_off, rs_rules_off, key_rules_off;

enum { MUTANT_HISTORIES = 5000 };

#define TEXT(name, text) #name ": " text,
static const char *const claims[] = { RS_CLAIMS(TEXT) };
static const char *const rules[] = { ROTATION_RULES(TEXT)
                                             RS_RULES(TEXT) "ENVELOPE: keys travel as plain text" };
#define COUNTER(name, text) text,
static const char *const counters[] = { RS_COUNTERS(COUNTER) };

/* Runs histories up to the first violation. Returns its claim, or RS_N_CLAIMS; *seed is then its seed. */
static size_t search(unsigned long *seed, unsigned long n, unsigned long count[RS_N_COUNTERS]) {
        struct rs_world w;

        for (; n > 0; n--, ++*seed) {
                rs_history(&w, *seed, NULL);
                for (size_t i = 0; i < RS_N_COUNTERS; i++)
                        count[i] += w.count[i];
                for (size_t i = 0; i < RS_N_CLAIMS; i++)
                        if (w.violated[i])
                                return i;
        }
        return RS_N_CLAIMS;
}

static bool claims_hold(unsigned long seed, unsigned long n) {
        unsigned long count[RS_N_COUNTERS] = { 0 };
        const size_t violated = search(&seed, n, count);
        bool all_happened = true;

        if (violated < RS_N_CLAIMS) {
                printf("VIOLATED %s\nto see it: rotation_sim %lu\n", claims[violated], seed);
                return false;
        }
        for (size_t i = 0; i < RS_N_COUNTERS; i++) {
                printf("%10lu  %s%s\n", count[i], counters[i], count[i] ? "" : "  <-- NEVER");
                all_happened &= count[i] > 0;
        }
        for (size_t i = 0; i < RS_N_CLAIMS; i++)
                printf("holds in %lu histories: %s\n", n, claims[i]);
        return all_happened;
}

static bool is_needed(size_t rule, unsigned long first) {
        unsigned long count[RS_N_COUNTERS] = { 0 }, seed = first;
        size_t violated;

        rotation_rules_off = RS_BIT(rule);
        rs_rules_off = RS_BIT(rule) >> ROTATION_N_RULES;
        key_rules_off = rule == ARRAY_SIZE(rules) - 1 ? RS_BIT(KEY_RULE_ENVELOPE) : 0;
        violated = search(&seed, MUTANT_HISTORIES, count);
        if (violated == RS_N_CLAIMS)
                printf("NOT NEEDED: %s\n", rules[rule]);
        else
                printf("%.*s fails in history %lu without %s\n", (int)strcspn(claims[violated], ":"),
                       claims[violated], seed - first + 1, rules[rule]);
        return violated < RS_N_CLAIMS;
}

int main(int argc, char **argv) {
        const unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;
        struct rs_world w;
        bool fine;

        if (argc == 2) {
                rs_history(&w, seed, stdout);
                return 0;
        }
        if (argc != 3) {
                fputs("usage: rotation_sim SEED [HISTORIES]\n", stderr);
                return 3;
        }
        fine = claims_hold(seed, strtoul(argv[2], NULL, 10));
        for (size_t rule = 0; rule < ARRAY_SIZE(rules); rule++)
                fine &= is_needed(rule, seed);
        return !fine;
}
