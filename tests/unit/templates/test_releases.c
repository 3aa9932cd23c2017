/* The release schedule and the end of life. No result depends on today's date. */
#include "templates/releases.h"
#include "templates/versions.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define END_OF_1_29 ((time_t)1740700800) /* date -u -d 2025-02-28 +%s */
#define NOTICE_S    ((time_t)60 * 86400)

static void test_each_minor_version_has_a_date(void **state) {
        time_t previous = 0;

        (void)state;
        for (unsigned minor = tmpl_minor_first(); minor <= tmpl_minor_last(); minor++) {
                char version[TMPL_VERSION_SIZE];

                snprintf(version, sizeof version, "v1.%u.0", minor);
                assert_true(tmpl_end_of_life(version) > previous);
                previous = tmpl_end_of_life(version);
        }
}

static void test_notice_begins_60_days_before(void **state) {
        char text[TMPL_NOTICE_SIZE];

        (void)state;
        assert_false(tmpl_end_of_life_notice("v1.29.3", END_OF_1_29 - NOTICE_S - 1, text));
        assert_true(tmpl_end_of_life_notice("v1.29.3", END_OF_1_29 - NOTICE_S, text));
        assert_true(tmpl_end_of_life_notice("v1.29.3", END_OF_1_29 - 1, text));
        assert_non_null(strstr(text, "1.29 reaches its end of life on 2025-02-28"));
        assert_true(tmpl_end_of_life_notice("v1.29.3+acme.1", END_OF_1_29, text));
        assert_non_null(strstr(text, "1.29 reached its end of life on 2025-02-28"));
}

static void test_unknown_version_has_no_notice(void **state) {
        char text[TMPL_NOTICE_SIZE];

        (void)state;
        assert_false(tmpl_end_of_life_notice("v1.99.0", INT32_MAX, text));
        assert_false(tmpl_end_of_life_notice("", INT32_MAX, text));
        assert_false(tmpl_end_of_life_notice(NULL, INT32_MAX, text));
}

static void test_example_is_an_upgrade(void **state) {
        (void)state;
        assert_true(strverscmp(TMPL_UPGRADE_EXAMPLE, TMPL_DEFAULT_VERSION) > 0);
        assert_true(tmpl_version_minor(TMPL_UPGRADE_EXAMPLE) <= tmpl_version_minor(TMPL_DEFAULT_VERSION) + 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_minor_version_has_a_date),
                cmocka_unit_test(test_notice_begins_60_days_before),
                cmocka_unit_test(test_unknown_version_has_no_notice),
                cmocka_unit_test(test_example_is_an_upgrade),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
