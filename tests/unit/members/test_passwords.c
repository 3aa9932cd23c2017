/* The file with VRRP's passwords. */
#include "agent/state/members/passwords.h"
#include "tests/unit/tmpdir.h"

static void each_vrid_has_its_password(void **state) {
        static const char text[] = "5 3132333435363738\n\n51 34ff000000000000";
        struct vrrp_password p;

        (void)state;
        assert_int_equal(passwords_find(text, "f", 5, &p, NULL), 0);
        assert_memory_equal(p.b, "12345678", sizeof p.b);
        assert_int_equal(passwords_find(text, "f", 51, &p, NULL), 0);
        assert_memory_equal(p.b, "4\xff\0\0\0\0\0\0", sizeof p.b);
}

static void errors_do_not_quote_the_file(void **state) {
        static const char *const cases[][2] = {
                { "", "f has no line for VRID 51" },
                { "5 3132333435363738\n", "f has no line for VRID 51" },
                { "\n51 3132\n", "f:2: expected" },
                { "3132333435363738\n", "f:1: expected" },
                { "307 3132333435363738\n", "f:1: expected" },
                { "51 313233343536373839\n", "f:1: expected" },
                { "51 0000000000000000\n", "f:1: expected" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct vrrp_password p;
                struct error e = { 0 };

                assert_true(passwords_find(cases[i][0], "f", 51, &p, &e) < 0);
                assert_non_null(strstr(e.message, cases[i][1]));
                assert_null(strstr(e.message, "3132"));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_vrid_has_its_password),
                cmocka_unit_test(errors_do_not_quote_the_file),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
