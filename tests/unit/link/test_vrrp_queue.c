/* The kernel queue: the loop runs while a job blocks, and jobs complete in order. */
#include "agent/base/util/macros.h"
#include "vrrp/link/queue.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static char trace[16];
static int gate[2];

static void append(void *arg) {
        strncat(trace, arg, sizeof trace - strlen(trace) - 1);
}

static void wait_at_gate(void *arg) {
        (void)arg;
        if (read(gate[0], &(char){ 0 }, 1) != 1)
                abort();
}

static void the_loop_runs_while_a_job_blocks(void **state) {
        struct vrrp_job first = { .work = wait_at_gate, .done = append, .arg = (char[]){ "a" } };
        struct vrrp_job second = { .work = wait_at_gate, .done = append, .arg = (char[]){ "b" } };
        struct vrrp_queue *q;
        sd_event *loop;

        (void)state;
        assert_int_equal(pipe(gate), 0);
        assert_int_equal(sd_event_new(&loop), 0);
        assert_int_equal(vrrp_queue_new(loop, NULL, NULL, &q), 0);
        vrrp_queue_submit(q, &first);
        vrrp_queue_submit(q, &second);
        vrrp_queue_close(q, gate[0]); /* the jobs before it can still use it */
        assert_int_equal(sd_event_run(loop, 20000), 0);
        assert_true(first.busy && second.busy);

        assert_int_equal(write(gate[1], "x", 1), 1);
        assert_int_equal(sd_event_run(loop, 10000000), 1);
        assert_string_equal(trace, "a");
        assert_true(!first.busy && second.busy);

        assert_int_equal(write(gate[1], "x", 1), 1);
        vrrp_queue_settle(q);
        assert_string_equal(trace, "ab");
        assert_int_equal(fcntl(gate[0], F_GETFD), -1);

        vrrp_queue_post(q, append, (char[]){ "c" }, 2);
        vrrp_queue_free(q);
        assert_string_equal(trace, "abc");
        close(gate[1]);
        sd_event_unref(loop);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(the_loop_runs_while_a_job_blocks) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
