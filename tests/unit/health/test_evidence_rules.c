/* The rules about other masters' evidence, one by one: which clock is wrong. */
#include "agent/base/util/macros.h"
#include "agent/failover/health/evidence_clock.h"
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* --- clocks, rule by rule: own, then peers */
#define CLOCK(v, cor, dist, off)                                                                             \
        { .verdict = (v),                                                                                    \
          .correction_s = (cor),                                                                             \
          .distance_s = (dist),                                                                              \
          .compared = true,                                                                                  \
          .offset_s = (off),                                                                                 \
          .error_s = 0.001 }
#define GOOD(off)      CLOCK(CLOCK_GOOD, 0, 0.001, off)
#define BENT(cor, off) CLOCK(CLOCK_OFFSET, cor, 0.001, off)
#define FAR(dist)      CLOCK(CLOCK_OFFSET, 0, dist, 0)
#define LOST_AT(off)   CLOCK(CLOCK_UNSYNCHRONISED, 0, INFINITY, off)
#define LOST           LOST_AT(0)

static void test_clock_rules(void **state) {
        static const struct {
                struct evidence_clock own, peer[4];
                size_t n;
                enum health_outcome own_outcome, want;
        } v[] = {
                { GOOD(0), { GOOD(0), GOOD(0.02) }, 2, HEALTH_OK, HEALTH_OK },
                { GOOD(0), { GOOD(5), GOOD(5.02) }, 2, HEALTH_OK, HEALTH_OFFSET },
                { GOOD(0), { GOOD(0), GOOD(5) }, 2, HEALTH_OK, HEALTH_OK },
                { GOOD(0), { GOOD(5), GOOD(-5) }, 2, HEALTH_OK, HEALTH_OK }, /* no two agree */
                { GOOD(0), { GOOD(5) }, 1, HEALTH_OK, HEALTH_OK }, /* of two, nobody is the odd one */
                { GOOD(0), { GOOD(0.07), GOOD(0.08) }, 2, HEALTH_OK, HEALTH_MARGINAL },
                { GOOD(0), { LOST, LOST }, 2, HEALTH_OK, HEALTH_OK },
                { GOOD(0), { GOOD(5), LOST }, 2, HEALTH_OK, HEALTH_OK },
                /* system clocks count without a source */
                { GOOD(0), { GOOD(5), LOST_AT(5) }, 2, HEALTH_OK, HEALTH_OFFSET },
                { LOST, { GOOD(-600), GOOD(-600) }, 2, HEALTH_UNSYNCHRONISED, HEALTH_OFFSET },
                { LOST, { LOST_AT(-600), LOST_AT(-600) }, 2, HEALTH_UNSYNCHRONISED, HEALTH_OFFSET },
                /* clocks drift apart unless most of them have a source */
                { LOST, { LOST_AT(-5), LOST_AT(-5) }, 2, HEALTH_UNSYNCHRONISED, HEALTH_OK },
                { GOOD(0), { LOST_AT(5), LOST_AT(5) }, 2, HEALTH_OK, HEALTH_OK },
                { LOST, { GOOD(5), LOST }, 2, HEALTH_UNSYNCHRONISED, HEALTH_UNSYNCHRONISED },
                { LOST, { GOOD(5), GOOD(5) }, 2, HEALTH_UNSYNCHRONISED, HEALTH_OFFSET },
                { LOST,
                  { GOOD(600), LOST },
                  2,
                  HEALTH_UNSYNCHRONISED,
                  HEALTH_OK }, /* a wrong one is not better */
                { GOOD(0), { GOOD(5), GOOD(5), GOOD(0), GOOD(0) }, 4, HEALTH_OK, HEALTH_OK },
                { GOOD(0), { GOOD(5), GOOD(5), GOOD(5), GOOD(0) }, 4, HEALTH_OK, HEALTH_OFFSET },
                { GOOD(0), { GOOD(5), GOOD(5), GOOD(0) }, 3, HEALTH_OK, HEALTH_OK }, /* a draw */
                { GOOD(0),
                  { { .verdict = CLOCK_GOOD, .distance_s = 0.001, .offset_s = 5 }, GOOD(5) },
                  2,
                  HEALTH_OK,
                  HEALTH_OK },
                /* the own system clock is off, the own idea of the time is not */
                { BENT(5, 0), { GOOD(0), GOOD(0) }, 2, HEALTH_OFFSET, HEALTH_OFFSET },
                { BENT(5, 0), { GOOD(0) }, 1, HEALTH_OFFSET, HEALTH_OFFSET },
                { BENT(5, 0), { BENT(5, 0), BENT(5, 0) }, 2, HEALTH_OFFSET, HEALTH_OK },
                { BENT(5, 0), { BENT(5, 0) }, 1, HEALTH_OFFSET, HEALTH_OK },
                { BENT(5, 0), { { 0 } }, 0, HEALTH_OFFSET, HEALTH_OFFSET },
                { FAR(0.2), { GOOD(0), GOOD(0) }, 2, HEALTH_OFFSET, HEALTH_OFFSET },
                { FAR(0.2), { FAR(0.3), FAR(0.15) }, 2, HEALTH_OFFSET, HEALTH_OK },
                { LOST, { GOOD(0), LOST }, 2, HEALTH_UNSYNCHRONISED, HEALTH_UNSYNCHRONISED },
                { LOST, { LOST, LOST }, 2, HEALTH_UNSYNCHRONISED, HEALTH_OK },
                { LOST, { LOST }, 1, HEALTH_UNSYNCHRONISED, HEALTH_OK },
                { LOST, { { 0 } }, 0, HEALTH_UNSYNCHRONISED, HEALTH_UNSYNCHRONISED },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
                struct evidence_clock peers[4];
                char detail[HEALTH_REASON];
                enum health_outcome got;

                for (size_t k = 0; k < v[i].n; k++) {
                        peers[k] = v[i].peer[k];
                        peers[k].system_s = peers[k].offset_s - peers[k].correction_s + v[i].own.correction_s;
                }
                got = evidence_clock(
                        &v[i].own,
                        &(struct health_result){ .outcome = v[i].own_outcome, .detail = "own reason" }, peers,
                        v[i].n, 0.1, detail);
                if (got != v[i].want)
                        fail_msg("row %zu: %s, wanted %s (%s)", i, health_outcome_name(got),
                                 health_outcome_name(v[i].want), detail);
                assert_true(*detail);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_clock_rules),
        };

        return cmocka_run_group_tests_name("evidence rules", tests, NULL, NULL);
}
