#include "agent/base/common/child.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_MS = 20, KILL_US = 200000 };

pid_t child_start(child_fn work, const void *userdata) {
        pid_t child;

        fflush(stdout);
        child = fork();
        if (child == 0)
                _exit(work(userdata) ? EXIT_SUCCESS : EXIT_FAILURE);
        return child < 0 ? -errno : child;
}

enum child_result child_await(pid_t child, const struct waiting *limit) {
        int status = -1;

        if (child < 0)
                return CHILD_FAILED;
        while (waitpid(child, &status, WNOHANG) == 0) {
                if (!wait_more(limit)) {
                        kill(child, SIGKILL);
                        return CHILD_TIMED_OUT;
                }
        }
        return status == 0 ? CHILD_SUCCEEDED : CHILD_FAILED;
}

enum child_result child_run(child_fn work, const void *userdata, uint64_t limit_us) {
        struct waiting limit = wait_begin(limit_us, POLL_MS);
        const pid_t child = child_start(work, userdata);
        const enum child_result result = child_await(child, &limit);

        if (result == CHILD_TIMED_OUT) {
                limit = wait_begin(KILL_US, POLL_MS);
                (void)child_await(child, &limit);
        }
        return result;
}
