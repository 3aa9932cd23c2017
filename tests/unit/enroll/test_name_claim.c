/* Which Node's name a worker token may take. */
#include "tests/unit/tmpdir.h"

#include "agent/base/util/macros.h"
#include "agent/setup/enroll/name_claim.h"

#define OLD      "10.0.0.4"
#define RECORDED "10.1.0.4"
#define OTHER    "10.0.0.9"
#define AT       "2027-01-01T00:00:00Z"

static json_t *worker(const char *ready, const char *reset_at) {
        return json_pack("{s:{s:s, s:{}, s:{s:s*}}, s:{s:{s:s}, s:[{s:s, s:s}], s:[{s:s, s:s, s:s}]}}",
                         "metadata", "name", "w1", "labels", "annotations", RESET_MARK, reset_at, "status",
                         "nodeInfo", "bootID", "b", "addresses", "type", "InternalIP", "address", OLD,
                         "conditions", "type", "Ready", "status", ready, "lastHeartbeatTime", AT);
}

static void test_the_name_of_a_worker(void **state) {
        static const struct {
                const char *ready, *reset_at, *address;
                enum name_claim claim;
        } cases[] = {
                { "True", NULL, OTHER, NAME_IN_USE },
                { "True", NULL, OLD, NAME_STILL_READY },
                { "False", NULL, OTHER, NAME_RESERVED }, /* is shutting down */
                { "Unknown", NULL, OTHER, NAME_RESERVED },
                { "Unknown", NULL, OLD, NAME_FREE },
                { "Unknown", NULL, RECORDED, NAME_FREE },
                { "Unknown", AT, OTHER, NAME_FREE },
                { "Unknown", "2026-01-01T00:00:00Z", OTHER, NAME_RESERVED }, /* has joined again since */
        };
        CLEANUP(jread_decref)
        json_t *record = json_pack("{s:{s:s, s:s}}", "data", RECORDED, "w1", OTHER, "w2");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref) json_t *node = worker(cases[i].ready, cases[i].reset_at);

                assert_non_null(node);
                assert_int_equal(name_claim_decide(node, record, cases[i].address), cases[i].claim);
        }
}

static void test_other_names(void **state) {
        CLEANUP(jread_decref) json_t *prepared = json_pack("{s:{s:s}}", "metadata", "name", "w1");
        CLEANUP(jread_decref) json_t *master = worker("Unknown", AT);

        (void)state;
        json_object_set_new(json_at(master, "metadata", "labels"), "node-role.kubernetes.io/control-plane",
                            json_string(""));
        assert_int_equal(name_claim_decide(master, NULL, OLD), NAME_IN_USE);
        assert_int_equal(name_claim_decide(prepared, NULL, OTHER), NAME_FREE);
        assert_int_equal(name_claim_decide(NULL, NULL, OTHER), NAME_FREE);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_name_of_a_worker),
                cmocka_unit_test(test_other_names),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
