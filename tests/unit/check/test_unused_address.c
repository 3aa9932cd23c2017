/* The test of `triarch check` for a node IP that no host has, between two network namespaces. */
#include "agent/diagnostics/check/address.h"
#include "tests/unit/two_hosts.h"

static void test_only_a_silent_neighbor_is_unused(void **) {
        if (geteuid() != 0 || !two_hosts_make())
                skip();
        assert_false(check_address_is_unused("10.9.0.2"));
        assert_false(check_address_is_unused("fd00:9::2"));
        assert_false(check_address_is_unused("10.9.0.1"));  /* this host */
        assert_false(check_address_is_unused("192.0.2.1")); /* only a router could tell */
        assert_false(check_address_is_unused(""));
        assert_true(check_address_is_unused("10.9.0.3"));
        assert_true(check_address_is_unused("fd00:9::3"));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_a_silent_neighbor_is_unused) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
