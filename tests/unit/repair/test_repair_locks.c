/* A repair beside another triarch process on the same machine. tests/net/test_repair.sh has the repair
 * itself. */
#include "agent/lifecycle/repair/job.h"
#include "agent/setup/init/phase.h"
#include "tests/unit/private_machine.h"
#include "tests/unit/virtual_clock.h"
#include <errno.h>

static unsigned probes;

/* These replace probe.c. The first probe allows a repair. The second one, which follows the locks, ends the
 * command. */
int repair_probe(struct repair *x, struct error *e) {
        if (probes++ > 0)
                return error_file(e, -ECANCELED, NULL, "the repair has passed the locks");
        x->facts = (struct repair_facts){
                .node = "n1",
                .id = 1,
                .enabled = true,
                .damaged = true,
                .free_bytes = 1 << 30,
                .members = { .v = { { .who.id = 1, .self = true },
                                    { .who.id = 2, .up = true },
                                    { .who.id = 3, .up = true } },
                             .n = 3,
                             .agreed = true },
        };
        return 0;
}

const char *repair_stopped_unit(const struct config *c) {
        (void)c;
        return NULL;
}

static void expect(int result, const char *words) {
        static const enum repair_mode modes[] = { REPAIR_FORCED, REPAIR_AUTOMATIC };

        for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
                struct error e = { 0 };
                int r;

                probes = 0;
                r = repair_run(&(struct repair){ 0 }, modes[i], &e);
                assert_contains(e.message, words);
                assert_int_equal(r, result);
        }
}

static void test_a_repair_begins_on_an_idle_machine(void **state) {
        (void)state;
        expect(-ECANCELED, "has passed the locks");
}

static void test_no_repair_begins_beside_another_command(void **state) {
        CLEANUP(closep) int lock = -1;
        struct error e;

        (void)state;
        assert_int_equal(phase_lock("", &lock, &e), 0);
        expect(-EBUSY, "another triarch command is already running");
}

static void test_no_repair_begins_beside_a_maintenance_step(void **state) {
        CLEANUP(closep) int lock = -1;
        struct error e;

        (void)state;
        assert_int_equal(state_lock(&lock, &e), 0);
        expect(-EBUSY, "another triarch process is running maintenance");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_repair_begins_on_an_idle_machine),
                cmocka_unit_test(test_no_repair_begins_beside_a_maintenance_step),
                cmocka_unit_test(test_no_repair_begins_beside_another_command),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
