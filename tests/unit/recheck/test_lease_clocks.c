/* The clocks of workers, as their Leases show them. */
#include "agent/lifecycle/recheck/lease_clocks.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Lists one Lease at `at_s`, and checks the finding. */
static void expect(struct lease_clocks *state, int64_t at_s, int64_t renewed_s, const char *message) {
        CLEANUP(node_findings_done) struct node_findings found = { 0 };
        struct lease_clocks now = { .at_s = at_s };

        lease_clocks_observe(&now, state, "w1", renewed_s, at_s);
        *state = now;
        lease_clocks_report(state, "m1", &found);
        assert_string_equal(found.n ? found.v->message : "", message);
        assert_true(!found.n || strstr(found.v->command, "--clock-step"));
}

static void test_a_lease_from_the_future(void **state) {
        struct lease_clocks s = { 0 };

        (void)state;
        expect(&s, 10000, 9995, "");
        expect(&s, 10015, 10608, "its clock is 10 minutes ahead of the clock of m1");
        expect(&s, 10200, 10608, "its clock is 10 minutes ahead of the clock of m1"); /* it cannot renew */
        expect(&s, 10215, 10210, "");
}

static void test_a_lease_that_is_renewed_in_the_past(void **state) {
        struct lease_clocks s = { 0 };

        (void)state;
        expect(&s, 10000, 6395, "");
        expect(&s, 10015, 6405, "its clock is 1 hour behind the clock of m1");
        expect(&s, 10030, 6405, "its clock is 1 hour behind the clock of m1");
        expect(&s, 10090, 6405, ""); /* the node is down */
}

static void test_a_node_that_is_down_has_no_wrong_clock(void **state) {
        struct lease_clocks s = { 0 };

        (void)state;
        expect(&s, 10000, 5000, "");
        expect(&s, 10015, 5000, "");
        expect(&s, 11000, 10500, ""); /* it ran for a while between two listings */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_lease_from_the_future),
                cmocka_unit_test(test_a_lease_that_is_renewed_in_the_past),
                cmocka_unit_test(test_a_node_that_is_down_has_no_wrong_clock),
        };

        return cmocka_run_group_tests_name("lease clocks", tests, NULL, NULL);
}
