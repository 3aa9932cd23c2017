/* When a leaf is signed again, and whether this clock may sign it. */
#include "agent/base/util/macros.h"
#include "agent/lifecycle/certs/due.h"
#include "agent/lifecycle/certs/leaves.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { DAY = 86400, YEAR = 365 * DAY, NOW = 1795400000 };

static struct pki_leaf leaf(const char *name, time_t begins, time_t ends) {
        struct pki_leaf l = { .signer = "ca", .begins = begins, .ends = ends };

        snprintf(l.name, sizeof l.name, "%s", name);
        return l;
}

/* Days before its end. */
static long days_before(const struct pki_leaf *l, const struct due *d) {
        return (long)((l->ends - due_at(l, d)) / DAY);
}

static void test_at_two_thirds_and_one_master_after_the_other(void **state) {
        /* As old as the CA, and signed for a year now. */
        const struct pki_leaf l = leaf("apiserver", NOW - 5 * YEAR, NOW + YEAR);
        long last = 1000;

        (void)state;
        assert_int_equal(days_before(&l, &(struct due){ 0 }), 121);
        assert_int_equal(days_before(&l, &(struct due){ .life_s = YEAR, .place = 1 }), 111);
        for (unsigned place = 0; place < 9; place++) {
                long days = days_before(&l, &(struct due){ .place = place });

                assert_uint_in_range(days, 40, last - 1);
                last = days;
        }
        assert_int_equal(days_before(&l, &(struct due){ .place = 15 }), last);
}

static void test_short_and_long_lives(void **state) {
        const struct pki_leaf minutes = leaf("apiserver", NOW, NOW + 600),
                              decade = leaf("apiserver", NOW, NOW + 10 * YEAR);

        (void)state;
        assert_int_equal(minutes.ends - due_at(&minutes, &(struct due){ .life_s = YEAR }), 200);
        assert_int_equal(minutes.ends - due_at(&minutes, &(struct due){ .only_to_start = true }), 60);
        assert_int_equal(days_before(&decade, &(struct due){ .life_s = YEAR }), 121);
        assert_int_equal(days_before(&decade, &(struct due){ .life_s = 10 * YEAR }), 1216);
}

static void test_before_the_kubelet_only_what_ends_within_two_days(void **state) {
        const struct pki_leaf l = leaf("etcd-server", NOW, NOW + YEAR),
                              kubelet = leaf(PKI_LEAF_KUBELET, NOW, NOW + YEAR);

        (void)state;
        assert_int_equal(days_before(&l, &(struct due){ .only_to_start = true, .place = 3 }), 2);
        assert_int_equal(days_before(&kubelet, &(struct due){ .place = 3 }),
                         2); /* the kubelet's own matter until then */
}

static void test_last_weeks(void **state) {
        const struct pki_leaf l = leaf("apiserver", NOW, NOW + YEAR);

        (void)state;
        assert_int_equal(l.ends - due_last_weeks(&l, &(struct due){ 0 }), 14 * DAY);
        assert_int_equal(l.ends - due_last_weeks(&l, &(struct due){ .place = 2 }), 12 * DAY);
        assert_int_equal(l.ends - due_last_weeks(&l, &(struct due){ .life_s = 600 }), 100);
        assert_int_equal(l.ends - due_last_weeks(&l, &(struct due){ .life_s = 600, .place = 8 }),
                         60); /* the last day */
}

static void test_masters_without_a_list_are_apart(void **state) {
        unsigned places = 0;

        (void)state;
        for (char name[] = "cp-1.example.com"; name[3] <= '5'; name[3]++)
                places |= 1U << leaves_due("/nonexistent", &(struct config){ .node_name = name }).place;
        assert_int_equal(places, 0x1f);
}

static void test_clock_of_most_masters(void **state) {
        static const struct {
                double offsets[4];
                size_t n;
                bool agrees;
        } cases[] = {
                { { 0 }, 0, true },                  /* nobody is heard */
                { { 299 }, 1, true },                /* two masters */
                { { 301 }, 1, false },               /* who is right? */
                { { 0.1, -4e8 }, 2, true },          /* the other one stands at 1970 */
                { { 3e8, 3e8 }, 2, false },          /* this one is years behind */
                { { 0, 0, 400, 400 }, 4, true },     /* three of five */
                { { 0, -301, 400, 400 }, 4, false }, /* two of five */
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                if (due_clock_agrees(cases[i].offsets, cases[i].n) != cases[i].agrees)
                        fail_msg("case %zu", i);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_at_two_thirds_and_one_master_after_the_other),
                cmocka_unit_test(test_short_and_long_lives),
                cmocka_unit_test(test_before_the_kubelet_only_what_ends_within_two_days),
                cmocka_unit_test(test_last_weeks),
                cmocka_unit_test(test_masters_without_a_list_are_apart),
                cmocka_unit_test(test_clock_of_most_masters),
        };

        return cmocka_run_group_tests_name("due", tests, NULL, NULL);
}
