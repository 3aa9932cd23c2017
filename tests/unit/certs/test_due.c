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

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_at_two_thirds_and_one_master_after_the_other),
                cmocka_unit_test(test_short_and_long_lives),
                cmocka_unit_test(test_before_the_kubelet_only_what_ends_within_two_days),
                cmocka_unit_test(test_last_weeks),
                cmocka_unit_test(test_masters_without_a_list_are_apart),
        };

        return cmocka_run_group_tests_name("due", tests, NULL, NULL);
}
