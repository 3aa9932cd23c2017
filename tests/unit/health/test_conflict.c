/* Tests when the answers to probes begin and end an address conflict. net/conflict has real hosts. */
#include "agent/failover/status/verdict.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t other[6] = { 2, 0, 0, 0, 0, 0xab };

/* Probes as soon as it is due, once for each character: + an answer, - silence. */
static bool after(struct conflict_watch *w, const char *probes) {
        for (; *probes; probes++)
                conflict_probed(w, *probes == '+' ? other : NULL, conflict_due_us(w));
        return w->confirmed;
}

static void test_a_single_packet_changes_nothing(void **state) {
        struct conflict_watch w = { 0 };

        (void)state;
        assert_false(after(&w, "+-+-+"));
        assert_true(after(&w, "+"));
        assert_true(after(&w, "--+--"));
        assert_false(after(&w, "-"));
}

static void test_probes_are_rare_while_nothing_changes(void **state) {
        struct conflict_watch vip = { 0 }, service = { .conflict.service = true };

        (void)state;
        after(&vip, "--++++");
        assert_int_equal(vip.probed_us, 5 * CONFLICT_VIP_US + CONFLICT_CONFIRM_US);
        after(&service, "--");
        assert_int_equal(service.probed_us, 2 * CONFLICT_SERVICE_US);
}

static void test_a_conflict_outlasts_a_failover(void **state) {
        struct conflict_watch w = { 0 };

        (void)state;
        after(&w, "++");
        conflict_not_held(&w, CONFLICT_QUIET_US + CONFLICT_VIP_US);
        assert_true(w.confirmed);
        conflict_not_held(&w, CONFLICT_LINGER_US);
        assert_false(w.confirmed);
}

static void test_the_verdict_names_the_host(void **state) {
        static struct status_cluster c = { .kubernetes = true };
        struct status_verdict v;

        (void)state;
        conflicts_add(&c.conflicts, &(struct conflict){ { AF_INET, { 10, 0, 0, 8 } }, { 2, [5] = 1 }, true });
        status_verdict(&c, &v);
        assert_false(v.healthy);
        assert_non_null(strstr(v.line, "02:00:00:00:00:01) answers for the Service address 10.0.0.8"));

        conflicts_add(&c.conflicts,
                      &(struct conflict){ { AF_INET, { 10, 0, 0, 9 } }, { 2, [5] = 2 }, false });
        c.takeover.v[c.takeover.n++].kind = TAKEOVER_VIP_UNUSABLE;
        status_verdict(&c, &v);
        assert_true(v.unavailable);
        assert_non_null(strstr(v.line, "02:00:00:00:00:02) answers for the VIP 10.0.0.9"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_single_packet_changes_nothing),
                cmocka_unit_test(test_probes_are_rare_while_nothing_changes),
                cmocka_unit_test(test_a_conflict_outlasts_a_failover),
                cmocka_unit_test(test_the_verdict_names_the_host),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
