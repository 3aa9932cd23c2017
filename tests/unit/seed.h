/* Random inputs are the same each time; TEST_SEED=N in the environment tries others. */
#ifndef TESTS_UNIT_SEED_H
#define TESTS_UNIT_SEED_H

#include <stdbool.h>
#include <stdlib.h>

static inline unsigned test_seed(void) {
        const char *given = getenv("TEST_SEED");

        return given ? (unsigned)strtoul(given, NULL, 0) : 1;
}

/* Selects one of every `step` repetitions of an expensive check, and all of them with TEST_LONG. */
static inline bool test_sampled(size_t repetition, size_t step) {
        return getenv("TEST_LONG") || (repetition + test_seed()) % step == 0;
}

#endif
