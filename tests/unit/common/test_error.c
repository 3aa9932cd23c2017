/* What an error repeats of what it was given. */
#include "agent/base/common/error.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void test_secrets_become_asterisks(void **state) {
        static const struct {
                const char *given, *said;
        } t[] = {
                { "abcdef.0123456789abcdef", "abcdef.****************" },
                { "\"open-00112233445566778899\" must be open-...",
                  "\"open-********************\" must be open-..." },
                { "\"abcdef.0123456789abcdef\", --token=zzzzzz.0123456789abcdef",
                  "\"abcdef.****************\", --token=zzzzzz.****************" },
                { "https://u:secret@h:1/a https://h:2/b@c http://u@h",
                  "https://u:******@h:1/a https://h:2/b@c http://u@h" },
                { "ftp://u:a:b@h ://", "ftp://u:***@h ://" },
                { "/etc/kubernetes/pki/ca.crt: xabcdef.0123456789abcdef",
                  "/etc/kubernetes/pki/ca.crt: xabcdef.0123456789abcdef" },
                { "", "" },
        };
        struct error e;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                assert_int_equal(error_set(&e, EXIT_INPUT, "%s", t[i].given), -EINVAL);
                assert_string_equal(e.message, t[i].said);
                error_at(&e, t[i].given, 1, 2, "x");
                assert_string_equal(e.file, t[i].said);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_secrets_become_asterisks) };

        return cmocka_run_group_tests_name("agent/error", tests, NULL, NULL);
}
