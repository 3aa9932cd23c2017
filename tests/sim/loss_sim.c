/* Checks the claims of loss_world.h in random histories, and then that leaving out any guard of
 * agent/failover/nodes/verdict.h violates one.
 *
 *      loss_sim SEED HISTORIES    exit status 0 if the claims hold and every guard is needed
 *      loss_sim SEED              prints one history */
#include "tests/sim/loss_world.h"

uint64_t loss_guards_off;

enum { MUTANT_HISTORIES = 20000 };

#define TEXT(name, text) #name ": " text,
static const char *const claims[] = { LS_CLAIMS(TEXT) }, *const guards[] = { LOSS_GUARDS(TEXT) };

/* Runs histories up to the first violation, and returns its claim or NULL. *seed is then its seed. */
static const char *search(unsigned long *seed, unsigned long n, struct ls_totals *totals) {
        for (; n > 0; n--, ++*seed) {
                enum ls_claim violated = ls_history(*seed, totals, NULL);

                if (violated != LS_N_CLAIMS)
                        return claims[violated];
        }
        return NULL;
}

static bool claims_hold(unsigned long seed, unsigned long n) {
        struct ls_totals t = { 0 };
        const char *violated = search(&seed, n, &t);

        if (violated)
                printf("VIOLATED %s\nto see it: loss_sim %lu\n", violated, seed);
        else
                printf("%d claims hold in %lu histories: %lu nodes withdrawn, %lu not ready, %lu restored, "
                       "%lu losses timed\n",
                       LS_N_CLAIMS, n, t.withdrawn, t.not_ready, t.restored, t.timed);
        return !violated && t.not_ready && t.restored && t.timed;
}

static bool guards_are_needed(unsigned long first) {
        bool all = true;

        for (size_t i = 0; i < LOSS_N_GUARDS; i++) {
                unsigned long seed = first;
                const char *violated;

                loss_guards_off = UINT64_C(1) << i;
                if ((violated = search(&seed, MUTANT_HISTORIES, &(struct ls_totals){ 0 })))
                        printf("%.*s fails in history %lu without %s\n", (int)strcspn(violated, ":"),
                               violated, seed - first + 1, guards[i]);
                else
                        printf("NOT NEEDED: %s\n", guards[i]);
                all &= violated != NULL;
        }
        return all;
}

int main(int argc, char **argv) {
        const unsigned long seed = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;

        if (argc == 2)
                return ls_history(seed, &(struct ls_totals){ 0 }, stdout) != LS_N_CLAIMS;
        if (argc == 3)
                return !claims_hold(seed, strtoul(argv[2], NULL, 10)) || !guards_are_needed(seed);
        fputs("usage: loss_sim SEED [HISTORIES]\n", stderr);
        return 3;
}
