/* What a master says while it waits for the holder of the lock. */
#include "agent/lifecycle/maintenance/runner_text.h"
#include "agent/lifecycle/maintenance/work.h"
#include "tests/unit/tmpdir.h"

static struct node_state published;

/* Replaces node_state.c. */
int node_state_load(const struct etcd_client *c, const char *node, struct node_state *ret, struct error *e) {
        (void)c, (void)e;
        assert_string_equal(node, "n1");
        *ret = published;
        return 0;
}

static const char *reason(bool reachable) {
        static char text[WORK_TEXT_SIZE];
        const struct runner r = { .facts = { .masters[0] = { .name = "n1", .reachable = reachable },
                                             .n_masters = 1 } };

        runner_text_why(&r, &(struct lock_action){ .why = LOCK_WHY_LOCKED, .whom = "n1" }, text, sizeof text);
        return text;
}

static void test_the_holders_scheduled_shutdown_is_named(void **state) {
        const struct shutdown_schedule schedule = { "halt at 02:00" };

        (void)state;
        work_schedule_text("n1", &schedule, published.why);
        assert_string_equal(reason(true), "n1 holds the maintenance lock until its scheduled halt at 02:00. "
                                          "To release the lock earlier, run `shutdown -c` on that master");
        assert_string_equal(reason(false), "n1 holds the maintenance lock"); /* it has halted */
        work_schedule_text("n3", &schedule, published.why);                  /* from its own wait */
        assert_string_equal(reason(true), "n1 holds the maintenance lock");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_holders_scheduled_shutdown_is_named),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
