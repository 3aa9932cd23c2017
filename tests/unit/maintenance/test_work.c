/* The state of the operator's work after its command has exited. tests/net/test_maintenance.sh runs the
 * commands. */
#include "agent/lifecycle/maintenance/work.h"
#include "tests/unit/private_machine.h"

static const struct lock_journal command = { .id = 7, .phase = LOCK_BEGUN, .due.step = LOCK_STEP_COMMAND };

static void store_note(uint64_t id, bool is_this_boot) {
        struct state_note note = { .id = id, .boot = "00000000-0000-0000-0000-000000000000" };
        struct error e;

        if (is_this_boot)
                assert_int_equal(boot_id(note.boot), 0);
        assert_int_equal(state_note_store(&note, &e), 0);
}

static void test_the_note_of_an_earlier_lock_is_ignored(void **state) {
        (void)state;
        store_note(command.id - 1, false);
        assert_int_equal(work_read(&command).state, WORK_NOT_BEGUN);
}

/* This machine has no systemd, as one that is about to power off. */
static void test_the_lock_is_kept_while_systemd_is_silent(void **state) {
        (void)state;
        store_note(command.id, true);
        assert_int_equal(work_read(&command).state, WORK_SHUTTING_DOWN);
        assert_int_equal(work_effect(WORK_SHUTTING_DOWN), LOCK_RUNNING);
}

static void test_a_reboot_completes_the_command(void **state) {
        (void)state;
        store_note(command.id, false);
        assert_int_equal(work_read(&command).state, WORK_OVER);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_note_of_an_earlier_lock_is_ignored),
                cmocka_unit_test(test_the_lock_is_kept_while_systemd_is_silent),
                cmocka_unit_test(test_a_reboot_completes_the_command),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
