/* What the kernel is left with when it does not take what it is given. In a network namespace of our own. */
#include "agent/failover/balance/rules.h"
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/resource.h>

#include <cmocka.h>

enum { SKIPPED = 77 };

static struct vrrp_ip ip(const char *text) {
        struct vrrp_ip a;

        assert_int_equal(vrrp_ip_parse(text, &a), 0);
        return a;
}

/* The table has one owner, so another's is refused for as long as it is there. */
static void test_failure_takes_the_table_away(void **state) {
        CLEANUP(balance_kernel_freep) struct balance_kernel *k = NULL, *other = NULL;
        struct balance b = { .vips = { ip("10.0.0.9") },
                             .n_vips = 1,
                             .port = 6443,
                             .self = ip("10.0.0.1"),
                             .targets = { ip("10.0.0.1"), ip("10.0.0.2") },
                             .n_targets = 2 };
        struct balance bad = b;
        char why[BALANCE_ERROR];

        (void)state;
        bad.targets[1] = ip("fd00::2"); /* not of the table's family */
        assert_int_equal(balance_kernel_new(&k, why), 0);
        assert_int_equal(balance_kernel_new(&other, why), 0);
        assert_int_equal(balance_kernel_set(k, &b, why), 0);
        assert_int_not_equal(balance_kernel_set(other, &b, why), 0);
        assert_int_not_equal(balance_kernel_set(k, &bad, why), 0);
        assert_int_not_equal(*why, 0);
        assert_int_equal(balance_kernel_set(other, &b, why), 0);
        balance_kernel_free(TAKE_PTR(other));
        assert_int_equal(balance_kernel_set(k, &b, why), 0); /* and it can be done again */
}

static void test_no_socket_is_an_error_and_not_an_exit(void **state) {
        CLEANUP(balance_kernel_freep) struct balance_kernel *loaded = NULL, *k = NULL;
        char why[BALANCE_ERROR];
        struct rlimit limit;
        int r;

        (void)state;
        assert_int_equal(balance_kernel_new(&loaded, why), 0); /* the next dlopen() opens no file */
        assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, limit.rlim_max }), 0);
        r = balance_kernel_new(&k, why);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
        assert_true(r < 0);
        assert_non_null(strstr(why, "netlink socket"));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_failure_takes_the_table_away),
                                            cmocka_unit_test(test_no_socket_is_an_error_and_not_an_exit) };

        if (unshare(CLONE_NEWNET) < 0) {
                puts("needs the right to make a network namespace");
                return SKIPPED;
        }
        return cmocka_run_group_tests(tests, NULL, NULL);
}
