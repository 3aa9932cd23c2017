/* What the service's loop publishes about a step that begins with a drain. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "tests/unit/tmpdir.h"

static unsigned rounds;
static char trace[256];

/* These replace runner.c: the drain waits once and completes, and then the step runs. */
enum lock_result runner_round(struct runner *r, struct lock_action *ret, struct error *e) {
        *ret = (struct lock_action){ .what = LOCK_ACT };
        r->ops->drains = ++rounds == 1;
        if (r->ops->drains) {
                error_set(e, EXIT_FAILED, "draining: pod a/b");
                return LOCK_ERROR;
        }
        if (rounds == 3) {
                text_append(trace, sizeof trace, "(step)");
                assert_int_equal(raise(SIGTERM), 0);
        }
        return LOCK_OK;
}

void runner_publish_state(struct runner *r, const char *why) {
        (void)r;
        text_append(trace, sizeof trace, "%s; ", why);
}

int runner_init(struct runner *r, struct error *e) {
        return runner_lock(r, e);
}

void runner_done(struct runner *r) {
        (void)r;
}

int runner_lock(struct runner *r, struct error *e) {
        (void)r;
        (void)e;
        return 0;
}

void runner_unlock(struct runner *r) {
        (void)r;
}

void runner_wait(const struct runner *r, uint64_t until_us, const volatile sig_atomic_t *stop) {
        (void)r;
        (void)until_us;
        (void)stop;
}

static void test_a_completed_drain_is_not_shown_during_the_step(void **state) {
        struct step_ops ops = { 0 };
        struct runner r = { .ops = &ops, .facts.full = true }; /* so that the loop does not write to etcd */
        struct error e;

        (void)state;
        assert_int_equal(loop_service(&r, &e), 0);
        assert_string_equal(trace, "draining: pod a/b; applying the change; (step)");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_completed_drain_is_not_shown_during_the_step),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
