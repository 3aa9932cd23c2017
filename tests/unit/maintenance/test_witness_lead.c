#include "agent/lifecycle/maintenance/probe.h"
#include "agent/lifecycle/maintenance/witness.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A letter for each member. w: a witness; M: a master; m: without its API server; d: dead; l: a learner. */
static long successor(const char *members) {
        const struct master_probe *to;
        struct cluster_probe l = { 0 };

        for (const char *k = members; *k; k++)
                l.v[l.n++] = (struct master_probe){ .witness = *k == 'w',
                                                    .votes = *k != 'l',
                                                    .in_sync = !strchr("dl", *k),
                                                    .serves = *k == 'M' };
        to = witness_successor(&l);
        return to ? to - l.v : -1;
}

static void test_the_lead_goes_to_a_master_that_is_well(void **state) {
        (void)state;
        assert_int_equal(successor("Mmw"), 0);
        assert_int_equal(successor("wmMl"), 2);
        assert_int_equal(successor("wdmmm"), 2);
}

static void test_it_stays_while_writes_need_the_witness(void **state) {
        (void)state;
        assert_int_equal(successor("Mdw"), -1);
        assert_int_equal(successor("Mlw"), -1);
        assert_int_equal(successor("Mww"), -1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_lead_goes_to_a_master_that_is_well),
                cmocka_unit_test(test_it_stays_while_writes_need_the_witness),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
