/* Which leases of kube-controller-manager a master may release. */
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/macros.h"
#include "agent/lifecycle/rollout/apply/leader_lease.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EARLIER "2026-12-27T10:00:03.123456Z"
#define EXITED  "2026-12-27T10:00:05Z"
#define LATER   "2026-12-27T10:00:06.000001Z"

static json_t *patch_for(const char *holder, const char *renewed) {
        CLEANUP(jread_decref)
        json_t *lease = json_pack("{s:{s:s}, s:{s:s*, s:s*}}", "metadata", "resourceVersion", "77", "spec",
                                  "holderIdentity", holder, "renewTime", renewed);

        assert_non_null(lease);
        return leader_lease_patch(lease, "host1", time_text_seconds(EXITED));
}

static void test_lease_of_the_exited_process_is_released(void **state) {
        CLEANUP(jread_decref) json_t *patch = patch_for("host1_5c0e6a1f", EARLIER);
        CLEANUP(freep) char *text = json_dumps(patch, JSON_COMPACT | JSON_SORT_KEYS);

        (void)state;
        assert_string_equal(text,
                            "{\"metadata\":{\"resourceVersion\":\"77\"},\"spec\":{\"holderIdentity\":\"\"}}");
}

static void test_other_leases_are_kept(void **state) {
        static const char *const others[] = {
                "host2_5c0e6a1f", "host10_5c0e6a1f", "host1_b_5c0e6a1f", "host1", "host", "", NULL
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_null(patch_for(others[i], EARLIER));
        assert_null(patch_for("host1_5c0e6a1f", LATER));
        assert_null(patch_for("host1_5c0e6a1f", NULL));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lease_of_the_exited_process_is_released),
                cmocka_unit_test(test_other_leases_are_kept),
        };

        return cmocka_run_group_tests_name("leader_lease", tests, NULL, NULL);
}
