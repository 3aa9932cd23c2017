/* A new list of masters does not start a chrony that someone has stopped. */
#include "tests/unit/unit_states.h"

#include "agent/machine/host/parts.h"

/* The stand-in refuses every change, so an attempt to start the unit is an error. */
static int restart_in_state(void *dir, const char *state) {
        const struct unit_status units[] = { { .name = "chronyd.service", .state = state }, { 0 } };
        const pid_t systemd = unit_states_start(dir, units);
        struct phase_ctx ctx = { .root = "" };
        struct error e = { 0 };
        const int r = host_time_restart(&ctx, &e);

        unit_states_stop(systemd);
        return r;
}

static void test_only_a_running_chrony_is_restarted(void **state) {
        assert_int_equal(restart_in_state(*state, "inactive"), 0);
        assert_int_equal(restart_in_state(*state, "active"), -EBADR); /* sd-bus: unknown method */
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_only_a_running_chrony_is_restarted) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
