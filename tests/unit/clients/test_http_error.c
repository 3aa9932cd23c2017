/* The message of an HTTP error. */
#include "agent/base/clients/http_error.h"
#include "agent/base/util/macros.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_no_json_is_shown(void **state) {
        static const char *const cases[][2] = {
                { "{\"kind\":\"Status\",\"metadata\":{},\"message\":\"Unauthorized\",\"code\":401}\n",
                  "Unauthorized" },
                { "{\n  \"kind\": \"Status\",\n  \"message\": \"user \\\"a\\\"\",\n}", "user \\\"a\\\"" },
                { "{\"kind\":\"Status\",\"message\":\"trunc", "trunc" },
                { "{\"kind\":\"Status\",\"mess", "" },
                { "{\"message\":", "" },
                { "[+]ping ok\n[-]etcd failed: reason withheld\n", "[-]etcd failed: reason withheld" },
                { "[+]ping ok\n", "" },
                { "Too many requests\r\nmore", "Too many requests" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct http_error got = http_error_of(cases[i][0]);
                char text[64];

                snprintf(text, sizeof text, "%.*s", got.size, got.text);
                assert_string_equal(text, cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_no_json_is_shown) };

        return cmocka_run_group_tests_name("http error", tests, NULL, NULL);
}
