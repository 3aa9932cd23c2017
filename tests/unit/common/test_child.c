/* The results of work in a child process, and its time limit. */
#include "agent/base/common/child.h"
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { LONG_US = 60000000, SHORT_US = 50000 };

static bool succeeds_if_given(const void *userdata) {
        return userdata != NULL;
}

static bool is_killed(const void *userdata) {
        (void)userdata;
        return raise(SIGKILL) == 0;
}

static bool hangs(const void *userdata) {
        (void)userdata;
        return sleep(60) == 0;
}

static void test_results(void **state) {
        const struct waiting limit = wait_begin(LONG_US, 1);

        (void)state;
        assert_int_equal(child_run(succeeds_if_given, "", LONG_US), CHILD_SUCCEEDED);
        assert_int_equal(child_run(succeeds_if_given, NULL, LONG_US), CHILD_FAILED);
        assert_int_equal(child_run(is_killed, NULL, LONG_US), CHILD_FAILED);
        assert_int_equal(child_await(-EAGAIN, &limit), CHILD_FAILED);
        assert_int_equal(child_run(hangs, NULL, SHORT_US), CHILD_TIMED_OUT);
}

static void test_a_late_child_is_killed(void **state) {
        const struct waiting limit = wait_begin(SHORT_US, 1);
        const pid_t child = child_start(hangs, NULL);
        int status;

        (void)state;
        assert_int_equal(child_await(child, &limit), CHILD_TIMED_OUT);
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WTERMSIG(status), SIGKILL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_results),
                cmocka_unit_test(test_a_late_child_is_killed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
