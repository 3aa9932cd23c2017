/* The verification of a step that has restarted the kubelet or the agent. */
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "tests/unit/private_machine.h"
#include "tests/unit/reporting_agent.h"
#include "tests/unit/unit_states.h"

enum { STARTED_US = 5 };

/* Probes a step that has left its unit active since STARTED_US, without a restart. */
static enum lock_check verify(void *dir, enum plan_part part, struct unit_status now, const char *why) {
        const struct unit_status units[] = { now, { 0 } };
        const struct lock_journal journal = { .id = 7,
                                              .phase = LOCK_VERIFYING,
                                              .due = { .step = LOCK_STEP_ROLLOUT,
                                                       .type = &step_types[part] } };
        const pid_t systemd = unit_states_start(dir, units);
        struct step step = { .lock_id = 7, .way = PLAN_NEW, .done = true, .unit_us = STARTED_US };
        char socket[PATH_MAX];
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct lock_step_state state = { 0 };
        struct step_watch watch = { 0 };

        tmp_path(dir, "agent", socket);
        plan_part_add(plan, part);
        snprintf(step.why, sizeof step.why, "%s", why);
        assert_int_equal(step_store(&step, NULL), 0);
        step_verify(&(struct config){ .socket_path = socket }, &(struct etcd_client){ 0 }, plan, &journal,
                    &watch, &(struct lock_facts){ .healthy = true }, &state);
        unit_states_stop(systemd);
        return state.check;
}

static void test_only_a_kubelet_that_keeps_running_is_verified(void **state) {
        static const struct {
                struct unit_status unit;
                enum lock_check check;
        } cases[] = {
                { { UNIT_KUBELET, "active", .active_since_us = STARTED_US }, LOCK_CHECK_PASSED },
                { { UNIT_KUBELET, "active", .active_since_us = STARTED_US + 1 }, LOCK_CHECK_PENDING },
                { { UNIT_KUBELET, "inactive", .active_since_us = STARTED_US }, LOCK_CHECK_PENDING },
                { { UNIT_KUBELET, "failed", .active_since_us = STARTED_US }, LOCK_CHECK_FAILED },
                { { UNIT_KUBELET, "active", .restarts = 1, .active_since_us = STARTED_US },
                  LOCK_CHECK_FAILED },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                if (verify(*state, PLAN_KUBELET, cases[i].unit, "") != cases[i].check)
                        fail_msg("case %zu has the wrong result", i);
}

static void test_a_failure_is_not_forgotten(void **state) {
        const struct unit_status running = { UNIT_KUBELET, "active", .active_since_us = STARTED_US };

        assert_int_equal(verify(*state, PLAN_KUBELET, running, "it has crashed"), LOCK_CHECK_FAILED);
}

static void test_an_agent_that_does_not_respond_is_not_verified(void **state) {
        const struct unit_status running = { UNIT_AGENT, "active", .active_since_us = STARTED_US };

        assert_int_equal(verify(*state, PLAN_AGENT, running, ""), LOCK_CHECK_PENDING);
}

#define DEGRADED_BY(fault, offset)                                                                           \
        "{\"class\": \"degraded\", \"checks\": [{\"class\": \"degraded\", \"fault\": \"" fault               \
        "\"}], " REPORT_CLOCK_OFFSETS(offset) "}"

static void test_a_wrong_clock_is_not_blamed_on_the_step(void **state) {
        static const struct {
                const char *report;
                enum lock_check check;
        } cases[] = {
                { DEGRADED_BY("clock", "-120"), LOCK_CHECK_PASSED },
                { DEGRADED_BY("clock", "-0.1"),
                  LOCK_CHECK_PENDING }, /* the step may have lowered maxOffset */
                { DEGRADED_BY("kubelet", "-120"), LOCK_CHECK_PENDING },
        };
        const struct unit_status running = { UNIT_AGENT, "active", .active_since_us = STARTED_US };
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const pid_t agent = reporting_agent_start(tmp_path(*state, "agent", path), cases[i].report);
                const enum lock_check check = verify(*state, PLAN_AGENT, running, "");

                reporting_agent_stop(agent);
                if (check != cases[i].check)
                        fail_msg("case %zu has the wrong result", i);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_only_a_kubelet_that_keeps_running_is_verified),
                tmp_test(test_a_failure_is_not_forgotten),
                tmp_test(test_an_agent_that_does_not_respond_is_not_verified),
                tmp_test(test_a_wrong_clock_is_not_blamed_on_the_step),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
