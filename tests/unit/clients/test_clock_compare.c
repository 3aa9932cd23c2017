/* Which clock is wrong, what may act on it, and the wording. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/param.h>

#include <cmocka.h>

static const char *const names[] = { "a", "b", "c", "d", "e" };

static struct clock_readings readings(const double *offsets_s, size_t n) {
        struct clock_readings all = { 0 };

        for (size_t i = 0; i < n; i++)
                clock_readings_add(&all, (struct clock_reading){ .node = names[i],
                                                                 .offset_s = offsets_s[i],
                                                                 .error_s = i ? 0.001 : 0 });
        return all;
}

static void expect_finding(const struct clock_readings *all, const char *text) {
        struct clock_findings found, read;
        CLEANUP(jread_decref) json_t *json = NULL;

        clock_findings_of(all, 0.1, &found);
        assert_string_equal(found.n ? clock_finding_text(found.v).v : "", text);
        json = clock_findings_json(&found);
        clock_findings_read(json, &read);
        assert_string_equal(read.n ? clock_finding_text(read.v).v : "", text);
}

static void test_findings(void **state) {
        static const struct {
                double offsets_s[5];
                size_t n;
                const char *text;
        } cases[] = {
                { { 0 }, 1, "" },
                { { 0, 0.05, -0.04 }, 3, "" },
                { { 0, -600, -600 }, 3, "the clock of a is 10 minutes ahead of the other masters' clocks" },
                { { 0, 0, -3599.9 }, 3, "the clock of c is 1 hour behind the other masters' clocks" },
                { { 0, 0.25, 0 }, 3, "the clock of b is 0.250 s ahead of the other masters' clocks" },
                { { 0, 3, 63115200 }, 3, "the clock of c is 2 years ahead of the other masters' clocks" },
                { { 0, 0, 0, 90, 28800 }, 5, "the clock of e is 8 hours ahead of the other masters' clocks" },
                { { 0, 90 }, 2, "the clock of a is 1.5 minutes behind the clock of b" },
                { { 0, 5, -6 }, 3, "the clock of a is 6.000 s ahead of the clock of c" },
                { { 0, 0, 5, 5 }, 4, "the clock of a is 5.000 s behind the clock of c" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct clock_readings all = readings(cases[i].offsets_s, cases[i].n);

                expect_finding(&all, cases[i].text);
        }
}

static void test_a_time_server_is_a_third_clock(void **state) {
        struct clock_readings all = readings((double[]){ 0, -600, 0 }, 2);

        (void)state;
        all.v[0].correction_s = -600;
        expect_finding(&all, "the clock of a is 10 minutes ahead of its time source");
        all.v[1].correction_s = 600; /* each follows the other */
        expect_finding(&all, "the clock of a is 10 minutes ahead of the clock of b");
        all.v[0].correction_s = 0;
        expect_finding(&all, "the clock of b is 10 minutes behind its time source");
        all = readings((double[]){ 0, 0 }, 2);
        all.v[0].correction_s = all.v[1].correction_s = 600;
        expect_finding(&all, "");
}

static double random_unit(unsigned *seed) {
        return (double)rand_r(seed) / RAND_MAX;
}

/* A minority has any clock, and each reading has any delay up to the limit of an exchange. */
static void test_no_delay_makes_a_correct_clock_wrong(void **state) {
        unsigned seed = 1, outliers = 0;

        (void)state;
        for (int round = 0; round < 200000; round++) {
                const size_t n = 3 + (size_t)round % 3, wrong = (n - 1) / 2,
                             first = (size_t)rand_r(&seed) % n;
                struct clock_readings all = { .n = n };
                double truth_s[5] = { 0 }, unused;

                for (size_t i = 0; i < wrong; i++)
                        truth_s[(first + i) % n] = (random_unit(&seed) - 0.5) * (round % 2 ? 2 : 2000);
                for (size_t i = 1; i < n; i++) {
                        all.v[i].error_s = rand_r(&seed) % 2 ? 0.001 : random_unit(&seed) / 2;
                        all.v[i].offset_s =
                                truth_s[i] - truth_s[0] + (2 * random_unit(&seed) - 1) * all.v[i].error_s;
                }
                for (size_t i = 0; i < n; i++) {
                        const bool is_outlier = clock_vote(&all, i, 0.1, &unused) == CLOCK_OUTLIER;

                        outliers += is_outlier;
                        assert_false(is_outlier && truth_s[i] == 0);
                        assert_false(!is_outlier && fabs(truth_s[i]) > 10);
                }
        }
        assert_true(outliers > 100000);
}

static void test_trust(void **state) {
        static const struct {
                double offsets_s[5];
                size_t n;
                enum clock_trust trust;
        } cases[] = {
                { { 0 }, 1, CLOCK_TRUSTED },
                { { 0, 299 }, 2, CLOCK_TRUSTED },
                { { 0, 301 }, 2, CLOCK_DISPUTED },
                { { 0, 0.1, -4e8 }, 3, CLOCK_TRUSTED },
                { { 0, 3e8, 3e8 }, 3, CLOCK_CONTRADICTED },
                { { 0, 0, 0, 400, 400 }, 5, CLOCK_TRUSTED },
                { { 0, 0, -301, 400, 400 }, 5, CLOCK_DISPUTED },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct clock_readings all = readings(cases[i].offsets_s, cases[i].n);
                struct clock_check check;

                clock_check_of(&all, CLOCK_TOLERANCE_S, &check);
                if (check.trust != cases[i].trust)
                        fail_msg("case %zu: %d", i, check.trust);
        }
}

static enum clock_trust trust_of_two(const char *wrong, const char *reference, const char *other) {
        json_t *status = json_pack("{s:s, s:[{s:s, s:f}], s:[{s:s, s:f, s:s, s:s}]}", "node", "a", "members",
                                   "name", "b", "systemClockOffsetSeconds", 600.0, "clockFindings", "node",
                                   wrong, "aheadSeconds", 600.0, "reference", reference, "other", other);
        struct clock_check check;

        clock_check_status(status, CLOCK_TOLERANCE_S, &check);
        json_decref(status);
        return check.trust;
}

static void test_a_time_server_settles_a_dispute(void **state) {
        (void)state;
        assert_int_equal(trust_of_two("b", "timeSource", ""), CLOCK_TRUSTED);
        assert_int_equal(trust_of_two("a", "timeSource", ""), CLOCK_DISPUTED);
        assert_int_equal(trust_of_two("a", "oneMaster", "b"), CLOCK_DISPUTED);
}

/* Each clock is right or wrong, and has a correct time server or none. */
static void test_no_step_contradicts_a_time_server(void **state) {
        static const double errors_s[] = { 0, 0, 5, 3600, -3600, 63115200 };
        unsigned seed = 1, steps = 0;

        (void)state;
        for (int round = 0; round < 20000; round++) {
                const size_t n = 2 + (size_t)round % 4;
                struct clock_readings all = readings((double[5]){ 0 }, n);
                struct clock_findings found;
                const struct clock_finding *own;
                bool has_server = false;
                double truth_s[5] = { 0 };

                for (size_t i = 0; i < n; i++) {
                        truth_s[i] = errors_s[(size_t)rand_r(&seed) % ARRAY_SIZE(errors_s)];
                        all.v[i].offset_s = truth_s[i] - truth_s[0];
                        all.v[i].has_server = rand_r(&seed) % 2;
                        all.v[i].correction_s = all.v[i].has_server ? -truth_s[i] : 0;
                        has_server |= all.v[i].has_server;
                }
                clock_findings_of(&all, 0.1, &found);
                own = clock_findings_about(&found, "a");
                if (!own || own->doubt != CLOCK_DOUBT_NONE)
                        continue;
                steps++;
                assert_false(n > 2 && own->reference != CLOCK_BY_MAJORITY);
                assert_false(has_server && fabs(truth_s[0] - own->ahead_s) > MIN(5, fabs(truth_s[0]) / 2));
        }
        assert_true(steps > 2000);
}

static void test_a_doubt_reaches_the_commands(void **state) {
        struct clock_readings all = readings((double[]){ 0, 3600, 3600 }, 3);
        CLEANUP(jread_decref) json_t *status = NULL;
        struct clock_findings found;
        struct clock_check check;

        (void)state;
        all.v[0].has_server = true;
        all.v[0].source = "192.0.2.1";
        clock_findings_of(&all, 0.1, &found);
        status = json_pack("{s:s, s:[{s:s, s:f}, {s:s, s:f}], s:o}", "node", "a", "members", "name", "b",
                           "systemClockOffsetSeconds", 3600.0, "name", "c", "systemClockOffsetSeconds",
                           3600.0, "clockFindings", clock_findings_json(&found));
        clock_findings_read(json_object_get(status, "clockFindings"), &found);
        assert_non_null(strstr(clock_doubt_text(found.v).v, "the time source 192.0.2.1 of a disagrees"));
        clock_check_status(status, CLOCK_TOLERANCE_S, &check);
        assert_int_equal(check.trust, CLOCK_CONTRADICTED);
        assert_int_equal(check.finding.doubt, CLOCK_DOUBT_TIME_SOURCE);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_findings),
                cmocka_unit_test(test_a_time_server_is_a_third_clock),
                cmocka_unit_test(test_no_delay_makes_a_correct_clock_wrong),
                cmocka_unit_test(test_trust),
                cmocka_unit_test(test_a_time_server_settles_a_dispute),
                cmocka_unit_test(test_no_step_contradicts_a_time_server),
                cmocka_unit_test(test_a_doubt_reaches_the_commands),
        };

        return cmocka_run_group_tests_name("clock comparison", tests, NULL, NULL);
}
