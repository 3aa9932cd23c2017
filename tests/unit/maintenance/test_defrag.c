/* How often a member is defragmented. */
#include "agent/lifecycle/maintenance/defrag.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { THEN = 1800000000, DAY = 86400 };

static void test_once_a_day(void **state) {
        const struct etcd_space wasted = { 900 << 20, 100 << 20, 2000 << 20 }, dense = { 900, 800, 2000 };
        const struct defrag_attempt never = { 0 }, done = { .at_s = THEN },
                                    failed = { .at_s = THEN, .problem = "x" };

        (void)state;
        assert_true(defrag_is_due(&wasted, &never, THEN));
        assert_false(defrag_is_due(&dense, &never, THEN));
        assert_false(defrag_is_due(&wasted, &done, THEN + DAY - 1));
        assert_true(defrag_is_due(&wasted, &done, THEN + DAY));
        assert_true(defrag_is_due(&wasted, &done, THEN - 1)); /* the clock was set back */
        assert_true(defrag_is_due(&wasted, &failed, THEN));   /* the turn counts those tries */
}

static void test_under_the_alarm_again_after_a_deletion(void **state) {
        struct defrag_attempt last = { .at_s = THEN, .took_s = 10, .revision = 7 };

        (void)state;
        assert_false(defrag_was_ineffective(&(struct defrag_attempt){ 0 }, 7, THEN));
        assert_true(defrag_was_ineffective(&last, 7, THEN + 3599));
        assert_true(defrag_was_ineffective(&last, 8, THEN + 200));
        assert_false(defrag_was_ineffective(&last, 8, THEN + 215));
        last.room = true; /* so this is a new alarm */
        assert_false(defrag_was_ineffective(&last, 8, THEN));
        last.room = false;
        last.lock_id = 1; /* that one did not compact */
        assert_false(defrag_was_ineffective(&last, 7, THEN));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_once_a_day),
                cmocka_unit_test(test_under_the_alarm_again_after_a_deletion),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
