/* Which pods a cluster shutdown stops, when the cluster resumes, and when the clock is advanced at boot. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/shutdown/pods.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/machine/host/clock_floor.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static json_t *make_pod(const char *owner, int priority, const char *phase, const char *tolerated) {
        return json_pack("{s:{s:s, s:[{s:s, s:b}]}, s:{s:s, s:i, s:[{s:s, s:s}]}, s:{s:s}}", "metadata",
                         "uid", owner, "ownerReferences", "kind", owner, "controller",
                         strcmp(owner, "ConfigMap") != 0, "spec", "nodeName", "a", "priority", priority,
                         "tolerations", "key", tolerated, "operator", "Exists", "status", "phase", phase);
}

static void test_only_applications_that_return_are_stopped(void **state) {
        static const struct {
                const char *owner, *phase, *tolerated;
                int priority;
                enum shutdown_role role;
        } cases[] = {
                { "ReplicaSet", "Running", "x", 0, SHUTDOWN_POD_APPLICATION },
                { "StatefulSet", "Pending", "x", 1000000000, SHUTDOWN_POD_APPLICATION },
                { "DaemonSet", "Running", "node.kubernetes.io/unschedulable", 0, SHUTDOWN_POD_APPLICATION },
                { "DaemonSet", "Running", "", 0, SHUTDOWN_POD_TOLERANT },
                { "ReplicaSet", "Running", SHUTDOWN_TAINT, 0, SHUTDOWN_POD_TOLERANT },
                { "ReplicaSet", "Running", "x", 2000000000, SHUTDOWN_POD_SYSTEM },
                { "Node", "Running", "x", 0, SHUTDOWN_POD_SYSTEM },
                { "ConfigMap", "Running", "x", 0, SHUTDOWN_POD_BARE },
                { "Job", "Succeeded", "x", 0, SHUTDOWN_POD_IDLE },
                { "Policy", "Running", "x", 0, SHUTDOWN_POD_WEBHOOK },
        };
        CLEANUP(jread_decref) json_t *webhooks = json_pack("{s:b}", "Policy", true);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *pod = make_pod(cases[i].owner, cases[i].priority, cases[i].phase, cases[i].tolerated);

                assert_int_equal(shutdown_pod_of(pod, webhooks).role, cases[i].role);
        }
}

static int64_t rank_of(const char *owner, int priority) {
        CLEANUP(jread_decref) json_t *pod = make_pod(owner, priority, "Running", "x");

        return shutdown_pod_of(pod, NULL).rank;
}

static void test_pods_stop_by_priority_and_daemon_sets_last(void **state) {
        (void)state;
        assert_true(rank_of("DaemonSet", INT32_MIN) < rank_of("Job", 0));
        assert_true(rank_of("Job", 0) < rank_of("DaemonSet", 0));
        assert_true(rank_of("DaemonSet", 0) < rank_of("Job", 1));
}

static json_t *make_node(const char *key, const char *value, const char *ready) {
        return json_pack("{s:{s:[{s:s, s:s*}]}, s:{s:{s:s}, s:[{s:s, s:s}]}}", "spec", "taints", "key", key,
                         "value", value, "status", "nodeInfo", "bootID", "now", "conditions", "type", "Ready",
                         "status", ready);
}

static void test_a_node_has_returned_when_it_is_ready_with_a_new_boot_id(void **state) {
        CLEANUP(jread_decref)
        json_t *nodes =
                json_pack("[ooooo]", make_node(SHUTDOWN_TAINT, "old", "True"),
                          make_node(SHUTDOWN_TAINT, "old", "False"), make_node(SHUTDOWN_TAINT, "now", "True"),
                          make_node(SHUTDOWN_TAINT, NULL, "True"), make_node("other", "old", "True"));
        const struct shutdown_census census = shutdown_census_of(nodes);

        (void)state;
        assert_int_equal(census.tainted, 4);
        assert_int_equal(census.expected, 3);
        assert_int_equal(census.returned, 1);
}

static void test_the_cluster_resumes_only_after_a_restart(void **state) {
        static const struct {
                struct shutdown_record record;
                size_t expected, returned;
                int second;
                bool due;
        } history[] = {
                { { SHUTDOWN_STOPPED, 1 }, 4, 0, 1, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 0, 900, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 1, 1000, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 3, 1119, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 3, 1120, true },
                { { SHUTDOWN_STOPPING, 2 }, 4, 4, 1121, false }, /* the next shutdown, with the old taints */
                { { SHUTDOWN_STOPPED, 3 }, 4, 4, 1122, true },
                { { SHUTDOWN_STOPPING, 4 }, 0, 0, 2000, false }, /* interrupted before the first taint */
                { { SHUTDOWN_STOPPING, 4 }, 0, 0, 2120, true },
        };
        struct shutdown_watch w = { 0 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(history); i++) {
                const struct shutdown_census census = { .expected = history[i].expected,
                                                        .returned = history[i].returned };

                if (shutdown_resume_is_due(&w, &history[i].record, census,
                                           history[i].second * INT64_C(1000000)) != history[i].due)
                        fail_msg("wrong decision at second %d", history[i].second);
        }
}

static void test_only_a_clock_that_starts_in_the_past_is_advanced(void **state) {
        (void)state;
        assert_true(clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000 }));
        assert_false(clock_floor_applies(&(struct clock_floor){ .now = 990, .saved = 1000 }));
        assert_false(clock_floor_applies(&(struct clock_floor){ .now = 5000, .saved = 1000 }));
        assert_false(
                clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000, .same_boot = true }));
        assert_false(
                clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000, .synchronized = true }));
}

static void test_a_plausible_clock_is_not_advanced_beyond_the_certificate(void **state) {
        struct clock_floor f = { .now = 2000, .saved = 9000, .not_before = 1000, .not_after = 5000 };

        (void)state;
        assert_false(clock_floor_applies(&f));
        f.saved = 4000;
        assert_true(clock_floor_applies(&f));
        f.now = 5;
        f.saved = 9000;
        assert_true(clock_floor_applies(&f));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_applications_that_return_are_stopped),
                cmocka_unit_test(test_pods_stop_by_priority_and_daemon_sets_last),
                cmocka_unit_test(test_a_node_has_returned_when_it_is_ready_with_a_new_boot_id),
                cmocka_unit_test(test_the_cluster_resumes_only_after_a_restart),
                cmocka_unit_test(test_only_a_clock_that_starts_in_the_past_is_advanced),
                cmocka_unit_test(test_a_plausible_clock_is_not_advanced_beyond_the_certificate),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
