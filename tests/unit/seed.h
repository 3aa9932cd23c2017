/* Random inputs are the same each time; TEST_SEED=N in the environment tries others. */
#ifndef TESTS_UNIT_SEED_H
#define TESTS_UNIT_SEED_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static inline unsigned test_seed(void) {
        const char *given = getenv("TEST_SEED");

        return given ? (unsigned)strtoul(given, NULL, 0) : 1;
}

/* Tells whether this run is the test's case "full" (see tests/catalog). */
static inline bool test_is_full(void) {
        const char *name = getenv("TEST_CASE");

        return name && strcmp(name, "full") == 0;
}

/* Selects one of every `step` repetitions of an expensive check, and all of them in the full case. */
static inline bool test_sampled(size_t repetition, size_t step) {
        return test_is_full() || (repetition + test_seed()) % step == 0;
}

#endif
