#include "agent/base/common/program.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

/* Returns the process ID, or a negative errno. */
static pid_t start(const char *const argv[], int out, bool errors) {
        posix_spawn_file_actions_t actions;
        pid_t pid = 0;
        int r = posix_spawn_file_actions_init(&actions);

        if (r)
                return -r;
        if (!(r = posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)) &&
            !(r = posix_spawn_file_actions_adddup2(&actions, out, 1)) &&
            !(r = errors ? posix_spawn_file_actions_adddup2(&actions, out, 2)
                         : posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0)))
                r = posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)argv, environ);
        posix_spawn_file_actions_destroy(&actions);
        return r ? -r : pid;
}

/* Reads until the end of the output or the deadline. */
static int collect(int fd, int64_t end_us, char *out, size_t size) {
        char rest[512];
        size_t used = 0;

        for (;;) {
                struct pollfd p = { .fd = fd, .events = POLLIN };
                int64_t left_ms = (end_us - monotonic_us()) / 1000;
                bool room = used + 1 < size;
                ssize_t n;

                if (left_ms <= 0)
                        return -ETIMEDOUT;
                if (poll(&p, 1, (int)left_ms) <= 0)
                        continue;
                n = read(fd, room ? out + used : rest, room ? size - 1 - used : sizeof rest);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n <= 0)
                        return n < 0 ? -errno : 0;
                used += room ? (size_t)n : 0;
                out[used] = '\0';
        }
}

static int capture(const char *const argv[], bool errors, unsigned timeout_ms, char *out, size_t size) {
        int64_t end_us = monotonic_us() + timeout_ms * INT64_C(1000);
        int fds[2], r;
        pid_t pid;

        *out = '\0';
        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        pid = start(argv, fds[1], errors);
        close(fds[1]);
        r = pid > 0 ? collect(fds[0], end_us, out, size) : pid;
        close(fds[0]);
        if (pid <= 0)
                return r;
        kill(pid, SIGKILL); /* its output is complete, or it has timed out */
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
                ;
        return r;
}

int program_output(const char *const argv[], unsigned timeout_ms, char *out, size_t size) {
        return capture(argv, false, timeout_ms, out, size);
}

int program_all_output(const char *const argv[], unsigned timeout_ms, char *out, size_t size) {
        return capture(argv, true, timeout_ms, out, size);
}
