/* A dry run shows what would change, and no secret of it; by the same notion as a report for support. */
#include "agent/base/common/diff.h"
#include "agent/base/util/macros.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void expect(const char *old, const char *new, const char *want) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        diff_print(f, "  ", old, new);
        assert_int_equal(fclose(f), 0);
        assert_string_equal(text, want);
}

static void test_lines(void **state) {
        (void)state;
        expect("a\nb\nc\n", "a\nB\nc\n", "  -   2: b\n  +   2: B\n");
        expect("a\n", "a\n", "");
        expect("", "a\x1b[1m\n", "  +   1: a\\x1b[1m\n");
}

static void test_secrets(void **state) {
        (void)state;
        expect("password = \"old1x\"\n", "password = \"new1x\"\n",
               "  -   1: password = \"[removed]\"\n  +   1: password = \"[removed]\"\n");
        expect("", "auth = \"dXNlcjpwYXNz\"\n", "  +   1: auth = \"[removed]\"\n");
        expect("", "Authorization = \"Basic dXNlcjpwYXNz\"\n", "  +   1: Authorization = \"[removed]\"\n");
        expect("", "identitytoken = \"abc-def\"\n", "  +   1: identitytoken = \"[removed]\"\n");
        expect("", "- token: abcdef.0123456789abcdef\n", "  +   1: - token: [removed]\n");
}

/* Of a kubelet's configuration. */
static void test_harmless(void **state) {
        (void)state;
        expect("", "authentication:\nauthorization:\n  mode: Webhook\n",
               "  +   1: authentication:\n  +   2: authorization:\n  +   3:   mode: Webhook\n");
}

/* The name of a flag or variable is on the line above its value, and that line does not change. */
static void test_values_are_judged_by_their_names(void **state) {
        static const struct {
                const char *name, *value, *shown;
        } cases[] = {
                { "event-ttl", "2h", "2h" },
                { "v", "\"4\"", "\"4\"" },
                { "token-auth-file", "/etc/tokens.csv", "/etc/tokens.csv" },
                { "service-account-max-token-expiration", "87600h0m0s", "87600h0m0s" },
                { "authentication-token-webhook-version", "v1", "v1" },
                { "feature-gates", "ServiceAccountTokenJTI=true,A=false",
                  "ServiceAccountTokenJTI=true,A=false" },
                { "GOMAXPROCS", "\"4\"", "\"4\"" },
                { "NO_PROXY", "10.0.0.0/8,.svc", "10.0.0.0/8,.svc" },
                { "HTTPS_PROXY", "http://user:hunter2@proxy:3128", "http://[removed]@proxy:3128" },
                { "oidc-client-secret", "hunter2", "[removed]" },
                { "ETCD_ROOT_PASSWORD", "hunter2", "[removed]" },
                { "SENTRY_DSN", "hunter2", "[removed]" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char old[200], new[200], want[200];

                snprintf(old, sizeof old, "- name: %s\n", cases[i].name);
                snprintf(new, sizeof new, "- name: %s\n  value: %s\n", cases[i].name, cases[i].value);
                snprintf(want, sizeof want, "  +   2:   value: %s\n", cases[i].shown);
                expect(old, new, want);
        }
        expect("- key: a/b\n  effect: NoSchedule\n", "- key: a/b\n  value: gpu\n  effect: NoSchedule\n",
               "  +   2:   value: gpu\n");
        expect("", "configMapAndSecretChangeDetectionStrategy: Get\n",
               "  +   1: configMapAndSecretChangeDetectionStrategy: Get\n");
}

static void test_secret_of_several_lines(void **state) {
        (void)state;
        expect("password: |\n  a\n  old\nport: 1\n", "password: |\n  a\n  new\nport: 2\n",
               "  -   3: [removed]\n  -   4: port: 1\n  +   3: [removed]\n  +   4: port: 2\n");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_lines), cmocka_unit_test(test_secrets),
                                            cmocka_unit_test(test_harmless),
                                            cmocka_unit_test(test_values_are_judged_by_their_names),
                                            cmocka_unit_test(test_secret_of_several_lines) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
