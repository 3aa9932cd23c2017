/* Which errors of a dry run stop a change of the encryption. */
#include "agent/lifecycle/features/encryption/dry_run.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool rejects(int r, const char *message) {
        struct error e;

        error_set(&e, EXIT_FAILED, "%s", message);
        return encryption_is_rejection(r, &e);
}

static void test_only_lasting_errors_stop_the_change(void **state) {
        (void)state;
        assert_true(rejects(-EAGAIN, "failed calling webhook \"guard.example.com\""));
        assert_true(rejects(-ENOENT, "namespaces \"old\" not found"));
        assert_false(rejects(-ENOENT, "secrets \"cert-manager-webhook\" not found"));
        assert_false(rejects(-EINVAL, "admission webhook \"old.example.com\" does not support dry run"));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_lasting_errors_stop_the_change) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
