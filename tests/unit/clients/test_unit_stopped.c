/* Which states of a unit mean that someone has stopped it. */
#include "tests/unit/unit_states.h"

#include "agent/base/clients/unit_stopped.h"

static const struct unit_status units[] = {
        { .name = "running", .state = "active" },
        { .name = "crashing", .state = "activating" },
        { .name = "booting", .state = "inactive", .job = "start" },
        { .name = "restarting", .state = "deactivating", .job = "restart" },
        { .name = "stopping", .state = "deactivating", .job = "stop" },
        { .name = "stopped", .state = "inactive" },
        { .name = "killed", .state = "failed" },
        { 0 },
};

static void test_a_unit_that_will_run_is_not_stopped(void **state) {
        const pid_t systemd = unit_states_start(*state, units);

        assert_false(unit_is_stopped_or_failed("running"));
        assert_false(unit_is_stopped_or_failed("crashing"));
        assert_false(unit_is_stopped_or_failed("booting"));
        assert_false(unit_is_stopped_or_failed("restarting"));
        assert_false(unit_is_stopped_or_failed("absent"));
        unit_states_stop(systemd);
}

static void test_a_stopped_unit(void **state) {
        const pid_t systemd = unit_states_start(*state, units);

        assert_true(unit_is_stopped("stopping"));
        assert_true(unit_is_stopped("stopped"));
        assert_false(unit_is_stopped("killed"));
        assert_true(unit_is_stopped_or_failed("killed"));
        unit_states_stop(systemd);
        assert_false(unit_is_stopped("stopped"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_unit_that_will_run_is_not_stopped),
                tmp_test(test_a_stopped_unit),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
