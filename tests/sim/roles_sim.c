/* Stories about a sick master's other roles (agent/failover/decision/roles.h). Each runs for three masters,
 * for two with a witness, and for four and five members, with the sick master on the VIP and off it.
 * They are in roles_single.c and roles_repeated.c. decision_sim.c adds all pairs of faults.
 *
 *      roles_sim SEED HISTORIES            exit status 0 if the claims hold, and each planted fault is found
 *      roles_sim SEED HISTORIES STORY      checks only that story, such as waits/REPORT
 *      roles_sim SEED HISTORIES NUMBER     prints one history */
#include "tests/sim/random.h"
#include "tests/sim/roles_plants.h"
#include "tests/sim/roles_scene.h"
#include <ctype.h>
#include <stdlib.h>
#include <sys/param.h>

enum { PLANT_VARIANTS = 60, STORIES_MAX = 128 };
#define STORIES (n_single_stories + n_repeated_stories)

static void set_scene(struct scene *s, uint64_t variant, uint64_t random, bool traced) {
        *s = (struct scene){ .w = { .n = variant % 3 == 2 ? 4 + (variant + variant / 6) % 2 : 3,
                                    .witness = variant % 3 == 1,
                                    .preempt = VRRP_PREEMPT_HEALTH,
                                    .trace = traced ? stdout : NULL },
                             .sick = variant % 2 };
        s->its = &s->w.roles[s->sick];
        s->w.leader = s->sick;
        us_start(&s->w, &random);
        us_run(&s->w, US_SEC(20) + sim_splitmix(&random) % US_SEC(10));
        s->w.moves = 0;
        if (traced)
                printf("%8.2f the story of n%zu begins\n", (double)s->w.now_us / 1e6, s->sick);
}

static const struct story *story_of(unsigned long number) {
        const size_t k = number % STORIES;

        return k < n_single_stories ? &single_stories[k] : &repeated_stories[k - n_single_stories];
}

static const struct scene *run_history(uint64_t seed, unsigned long number, bool traced) {
        static struct scene s;

        set_scene(&s, number / STORIES, seed << 32 | number, traced);
        story_of(number)->run(&s, story_of(number)->argument);
        return &s;
}

/* `only` is the name of a story, or NULL. */
static bool claims_hold(uint64_t seed, unsigned long n, const char *only) {
        uint64_t longest_us[STORIES_MAX] = { 0 };
        unsigned long histories = 0, violations = 0;

        assert(STORIES <= STORIES_MAX);
        for (unsigned long i = 0; i < n; i++) {
                const size_t k = i % STORIES;
                const struct scene *s;

                if (only && strcmp(only, story_of(k)->name) != 0)
                        continue;
                s = run_history(seed, i, false);
                histories++;
                longest_us[k] = MAX(longest_us[k], s->took_us);
                violations += s->violated != NULL;
                if (s->violated)
                        printf("%lu %s VIOLATES: %s\n", i, story_of(k)->name, s->violated);
        }
        for (size_t k = 0; k < STORIES; k++)
                if (longest_us[k])
                        printf("%-30s at most %.1f s\n", story_of(k)->name, (double)longest_us[k] / 1e6);
        printf("%lu histories, %lu violations\n", histories, violations);
        return histories > 0 && violations == 0;
}

/* The search always uses the first seed, so that its duration does not vary. */
static bool is_found(int plant) {
        const struct roles_fault *fault = &roles_faults[plant - 1];

        for (unsigned long i = 0; i < PLANT_VARIANTS * STORIES; i++) {
                const char *violated;

                if (strcmp(fault->story, story_of(i)->name) != 0)
                        continue;
                roles_plant = plant;
                violated = run_history(1, i, false)->violated;
                roles_plant = 0;
                if (violated && !run_history(1, i, false)->violated) {
                        printf("if %s, history %lu (%s) violates: %s\n", fault->text, i, fault->story,
                               violated);
                        return true;
                }
        }
        printf("NOT FOUND: %s\n", fault->text);
        return false;
}

int main(int argc, char **argv) {
        const uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 0;
        bool passed;

        if (argc != 3 && argc != 4) {
                fputs("usage: roles_sim SEED HISTORIES [NUMBER | STORY]\n", stderr);
                return 3;
        }
        if (argv[3] && isdigit((unsigned char)*argv[3])) {
                const char *violated = run_history(seed, strtoul(argv[3], NULL, 10), true)->violated;

                printf("violated: %s\n", violated ?: "nothing");
                return violated != NULL;
        }
        passed = claims_hold(seed, strtoul(argv[2], NULL, 10), argv[3]);
        for (int plant = 1; !argv[3] && roles_faults[plant - 1].story; plant++)
                passed &= is_found(plant);
        return !passed;
}
