/* The versions of a bundle's runtime, and what counts as a downgrade. */
#include "agent/machine/bundle/runtime_versions.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_finding_a_version(void **state) {
        static const char *const cases[][2] = {
                { "containerd github.com/containerd/containerd/v2 v2.0.11 0123abc", "2.0.11" },
                { "runc version 1.1.5+ds1\nspec: 1.0.2", "1.1.5" },
                { "cni-plugins-linux-amd64-v1.1.1.tgz", "1.1.1" },
                { "CNI loopback plugin version unknown\nCNI protocol versions supported: 0.1.0", "" },
                { "error while loading shared libraries: libseccomp.so.2.5.4", "" },
                { " - v", "" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char version[RUNTIME_VERSION] = "";

                runtime_version_find(cases[i][0], version);
                assert_string_equal(version, cases[i][1]);
        }
}

static void test_comparison(void **state) {
        static const struct {
                const char *from, *to, *text;
                bool older;
        } cases[] = {
                { "7.1.9", "7.1.10", "runc 7.1.9 -> 7.1.10", false },
                { "7.1.10", "7.1.9", "runc 7.1.10 -> 7.1.9 (older)", true },
                { "7.1.9", "7.1.9", "runc 7.1.9 -> 7.1.9", false },
                { "7.1.9", "", "runc 7.1.9 -> unknown (probably older)", true },
                { "1.1.5", "", "runc 1.1.5 -> unknown", false },
                { "", "1.1.5", "runc unknown -> 1.1.5", false },
        };
        struct bundle from = { .files = { { BUNDLE_RUNC, "runc", "a", 1 } }, .n_files = 1 };
        struct bundle to = { .files = { { BUNDLE_RUNC, "runc", "b", 1 } }, .n_files = 1 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct runtime_change change;

                snprintf(from.runtime.of[RUNTIME_PART_RUNC], RUNTIME_VERSION, "%s", cases[i].from);
                snprintf(to.runtime.of[RUNTIME_PART_RUNC], RUNTIME_VERSION, "%s", cases[i].to);
                change = runtime_versions_compare(&from, &to);
                assert_string_equal(change.versions, cases[i].text);
                assert_int_equal(change.older != 0, cases[i].older);
                assert_int_equal(runtime_versions_compare(&to, &to).differs, 0);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_finding_a_version),
                                            cmocka_unit_test(test_comparison) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
