/* Warnings about options that are repeated or have no effect. */
#include "tests/unit/program.h"

static void test_no_value_is_dropped_silently(void **state) {
        const char *words[] = { "triarch",
                                "init",
                                "--root",
                                *state,
                                "--vip=192.0.2.99/24",
                                "--vip=192.0.2.100/24",
                                "--node-name=n1",
                                "--node-name=n1",
                                "--service-addresses=192.0.2.100",
                                "--service-addresses=192.0.2.250",
                                NULL };
        char out[8192];

        assert_int_equal(program_run(words, out, sizeof out), 3);
        assert_non_null(strstr(out, "--vip is given more than once"));
        assert_non_null(strstr(out, "Ignored: 192.0.2.99/24"));
        assert_null(strstr(out, "--node-name"));
        assert_non_null(strstr(out, "192.0.2.100 is a VIP"));
}

static void test_an_unused_option_is_named(void **state) {
        const char *words[] = { "triarch", "config", "validate", "--root", *state, "/dev/null", NULL };
        char out[8192];

        assert_int_equal(program_run(words, out, sizeof out), 3);
        assert_non_null(strstr(out, "--root has no effect on `config validate`"));
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_no_value_is_dropped_silently),
                                            tmp_test(test_an_unused_option_is_named) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
