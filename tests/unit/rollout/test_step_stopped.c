/* Which stopped units a rollout's step waits for. */
#include "tests/unit/unit_states.h"

#include "agent/base/clients/unit.h"
#include "agent/lifecycle/rollout/apply/stopped.h"

static const struct config config = { .cri_socket =
                                              (char[]){ "unix:///var/run/containerd/containerd.sock" } };

static pid_t stop_only(void *dir, const char *unit) {
        const struct unit_status units[] = { { .name = unit, .state = "inactive" }, { 0 } };

        return unit_states_start(dir, units);
}

static struct plan plan_with_all_parts(void) {
        struct plan plan = { 0 };

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                plan_part_add(&plan, p);
        return plan;
}

static const char *before(const struct plan *plan, enum plan_part p) {
        return stopped_before_step(&config, plan, p, PLAN_NEW) ?: "";
}

static const char *during(const struct plan *plan, enum plan_part p) {
        return stopped_during_step(plan, p) ?: "";
}

static void test_every_step_waits_for_the_kubelet_and_the_runtime(void **state) {
        static const char *const needed[] = { UNIT_KUBELET, "containerd.service" };
        const struct plan plan = plan_with_all_parts();

        for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
                const pid_t systemd = stop_only(*state, needed[i]);

                for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                        assert_string_equal(before(&plan, p), needed[i]);
                unit_states_stop(systemd);
        }
}

static void test_only_its_own_step_waits_for_the_agent(void **state) {
        const pid_t systemd = stop_only(*state, UNIT_AGENT);
        const struct plan plan = plan_with_all_parts();

        assert_string_equal(before(&plan, PLAN_AGENT), UNIT_AGENT);
        assert_string_equal(during(&plan, PLAN_AGENT), UNIT_AGENT);
        assert_string_equal(before(&plan, PLAN_KUBELET), "");
        assert_string_equal(during(&plan, PLAN_KUBELET), "");
        unit_states_stop(systemd);
}

static void test_a_kubelet_that_the_step_may_have_stopped_is_not_awaited(void **state) {
        const pid_t systemd = stop_only(*state, UNIT_KUBELET);
        struct plan plan = plan_with_all_parts();

        assert_string_equal(during(&plan, PLAN_HOST), "");
        plan.drains = true;
        plan.parts[PLAN_KUBELET].at = PLAN_AT_NEW;
        assert_string_equal(during(&plan, PLAN_KUBELET), UNIT_KUBELET);
        plan.parts[PLAN_KUBELET].at = PLAN_AT_BETWEEN;
        assert_string_equal(before(&plan, PLAN_KUBELET), "");
        assert_string_equal(during(&plan, PLAN_KUBELET), "");
        unit_states_stop(systemd);
}

static void test_only_a_rollback_starts_a_failed_kubelet(void **state) {
        static const struct unit_status units[] = { { .name = UNIT_KUBELET, .state = "failed" }, { 0 } };
        const pid_t systemd = unit_states_start(*state, units);
        const struct plan plan = plan_with_all_parts();

        assert_string_equal(before(&plan, PLAN_KUBELET), UNIT_KUBELET);
        assert_string_equal(during(&plan, PLAN_KUBELET), "");
        assert_null(stopped_before_step(&config, &plan, PLAN_KUBELET, PLAN_OLD));
        unit_states_stop(systemd);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_every_step_waits_for_the_kubelet_and_the_runtime),
                tmp_test(test_only_its_own_step_waits_for_the_agent),
                tmp_test(test_a_kubelet_that_the_step_may_have_stopped_is_not_awaited),
                tmp_test(test_only_a_rollback_starts_a_failed_kubelet),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
