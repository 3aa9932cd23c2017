#include "agent/base/common/fact.h"
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void test_a_fact_that_nothing_has_set_is_missing(void **) {
        const struct fact f = {};

        assert_true(fact_is_missing(&f));
        assert_string_equal(fact_state_name(f.state), "unknown");
        assert_string_equal(fact_cause_name(f.cause), "unchecked");
}

static void test_only_unexpected_causes_are_missing(void **) {
        const struct {
                struct fact fact;
                bool missing;
        } t[] = {
                { fact_good(), false },
                { fact_bad("full"), false },
                { fact_unknown(FACT_FAILED, "403"), true },
                { fact_skipped(FACT_STALE), true },
                { fact_skipped(FACT_STARTING), false },
                { fact_skipped(FACT_UNPRIVILEGED), false },
                { fact_skipped(FACT_DISABLED), false },
                { fact_skipped(FACT_OLDER_RELEASE), false },
        };

        for (size_t i = 0; i < ARRAY_SIZE(t); i++)
                assert_int_equal(fact_is_missing(&t[i].fact), t[i].missing);
}

static void test_an_old_fact_becomes_unknown(void **) {
        const struct fact fresh = fact_aged(fact_bad("full"), 60, 60, "stopped");
        const struct fact old = fact_aged(fact_good(), 61, 60, "stopped");

        assert_int_equal(fresh.state, FACT_BAD);
        assert_string_equal(fresh.reason, "full");
        assert_int_equal(fresh.age_s, 60);
        assert_true(fact_is_missing(&old));
        assert_int_equal(old.cause, FACT_STALE);
        assert_string_equal(old.reason, "stopped");
        assert_int_equal(old.age_s, 61);
}

static void test_a_fact_from_the_future_has_no_age(void **) {
        const struct fact near = fact_aged(fact_good(), -60, 60, "");
        const struct fact far = fact_aged(fact_good(), INT64_MIN, 60, "");

        assert_int_equal(near.state, FACT_GOOD);
        assert_true(fact_is_missing(&far));
        assert_int_equal(far.age_s, 0);
}

static void test_a_long_reason_stays_valid_utf8(void **) {
        for (int length = FACT_REASON_SIZE - 8; length < FACT_REASON_SIZE + 2; length++) {
                const struct fact f = fact_bad("%*s%s", length, "", "\u20ac\u20ac");
                json_t *valid = json_string(f.reason);

                assert_non_null(valid);
                assert_true(strlen(f.reason) >= FACT_REASON_SIZE - 8);
                json_decref(valid);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_fact_that_nothing_has_set_is_missing),
                cmocka_unit_test(test_only_unexpected_causes_are_missing),
                cmocka_unit_test(test_an_old_fact_becomes_unknown),
                cmocka_unit_test(test_a_fact_from_the_future_has_no_age),
                cmocka_unit_test(test_a_long_reason_stays_valid_utf8),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
