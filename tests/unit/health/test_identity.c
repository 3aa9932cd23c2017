/* The rules of the cluster identity check, and its effect on the health status. */
#include "agent/base/util/macros.h"
#include "tests/unit/tree_file.h"

#include "agent/failover/health/checks.h"
#include "agent/failover/health/identity.h"

static void test_one_contradiction_fails_the_check(void **state) {
        static const struct {
                struct identity_facts facts;
                enum identity_state state;
        } cases[] = {
                { { .recorded = false }, IDENTITY_UNRECORDED },
                { { .recorded = true }, IDENTITY_UNVERIFIED },
                { { .recorded = true, .etcd = IDENTITY_SAME }, IDENTITY_VERIFIED },
                { { .recorded = true, .api_server = IDENTITY_SAME }, IDENTITY_VERIFIED },
                { { .etcd = IDENTITY_DIFFERENT, .key_confirmed = true, .api_server = IDENTITY_SAME },
                  IDENTITY_OTHER_ETCD },
                { { .etcd = IDENTITY_NO_KEY, .key_confirmed = true }, IDENTITY_OTHER_ETCD },
                { { .etcd = IDENTITY_NO_KEY, .api_server = IDENTITY_DIFFERENT }, IDENTITY_OTHER_ETCD },
                { { .etcd = IDENTITY_DIFFERENT }, IDENTITY_OTHER_ETCD },
                { { .etcd = IDENTITY_EMPTY }, IDENTITY_OTHER_ETCD },
                /* The key may be a wrong guess. */
                { { .recorded = true, .etcd = IDENTITY_NO_KEY }, IDENTITY_UNVERIFIED },
                { { .etcd = IDENTITY_NO_KEY, .api_server = IDENTITY_SAME }, IDENTITY_VERIFIED },
                { { .etcd = IDENTITY_DIFFERENT, .api_server = IDENTITY_SAME }, IDENTITY_VERIFIED },
                { { .etcd = IDENTITY_SAME, .api_server = IDENTITY_DIFFERENT }, IDENTITY_OTHER_API_SERVER },
                { { .etcd = IDENTITY_SAME, .apart_from = "b" }, IDENTITY_SEPARATE_ETCD },
                { { .etcd = IDENTITY_SAME, .missing_from = "/data" }, IDENTITY_NO_DATA },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct identity id = identity_judge(&cases[i].facts);

                assert_int_equal(id.state, cases[i].state);
                assert_int_equal(*id.reason != '\0', identity_is_fault(id.state));
                assert_true(strlen(id.reason) < sizeof id.reason - 1);
                if (id.state == IDENTITY_OTHER_ETCD || id.state == IDENTITY_OTHER_API_SERVER)
                        assert_contains(id.reason + identity_problem_size(&id),
                                        "delete /etc/triarch/cluster.uid");
        }
}

static void test_the_stored_namespace(void **state) {
        static const char plain[] = "k8s\0\nkube-system*$1f-2e", encrypted[] = "k8s:enc:aescbc:v1:key:...";

        (void)state;
        assert_int_equal(identity_of_stored(plain, sizeof plain, 9, "1f-2e"), IDENTITY_SAME);
        assert_int_equal(identity_of_stored(plain, sizeof plain, 9, "3d-4c"), IDENTITY_DIFFERENT);
        assert_int_equal(identity_of_stored(NULL, 0, 9, "1f-2e"), IDENTITY_NO_KEY);
        assert_int_equal(identity_of_stored(NULL, 0, 1, "1f-2e"), IDENTITY_EMPTY);
        assert_int_equal(identity_of_stored(encrypted, sizeof encrypted, 9, "1f-2e"), IDENTITY_NO_ANSWER);
}

static void test_only_a_known_result_is_read(void **state) {
        struct identity id;

        assert_false(identity_read(*state, &id));
        tree_put(*state, IDENTITY_FILE, "noData two words");
        assert_true(identity_read(*state, &id));
        tree_put(*state, IDENTITY_FILE, "");
        assert_false(identity_read(*state, &id));
        assert_int_equal(id.state, IDENTITY_NO_DATA);
        assert_string_equal(id.reason, "two words");
}

static void test_a_fault_is_never_withheld_or_hidden(void **state) {
        const struct health_params params = { .enabled = { [HEALTH_API_SERVER] = true,
                                                           [HEALTH_ETCD] = true } };
        struct health h;

        (void)state;
        health_init(&h, &params, 0);
        health_gate(&h, true, 1);
        health_moved(&h, 2);
        health_report(&h, HEALTH_ETCD, HEALTH_DOWN, HEALTH_FAULT_NONE, "no data", 3);
        assert_int_equal(h.published, VRRP_FAILED);
        health_report(&h, HEALTH_API_SERVER, HEALTH_REFUSED, HEALTH_FAULT_NONE, "refused", 4);
        health_report(&h, HEALTH_API_SERVER, HEALTH_REFUSED, HEALTH_FAULT_NONE, "refused", 5);
        assert_string_equal(h.reason, "etcd: no data");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_contradiction_fails_the_check),
                cmocka_unit_test(test_the_stored_namespace),
                tmp_test(test_only_a_known_result_is_read),
                cmocka_unit_test(test_a_fault_is_never_withheld_or_hidden),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
