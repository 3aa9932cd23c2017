/* A stand-in for the agent, which answers each request on its socket with one report. */
#ifndef TESTS_REPORTING_AGENT_H
#define TESTS_REPORTING_AGENT_H

#include "agent/base/util/macros.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

/* The fields of the report of n1, if the clocks of two other masters have this offset. */
#define REPORT_CLOCK_OFFSETS(seconds)                                                                        \
        "\"node\": \"n1\", \"members\": [{\"name\": \"n2\", \"systemClockOffsetSeconds\": " seconds "}, "    \
        "{\"name\": \"n3\", \"systemClockOffsetSeconds\": " seconds "}]"

static inline pid_t reporting_agent_start(const char *path, const char *report) {
        CLEANUP(closep) int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_un at = { .sun_family = AF_UNIX };
        pid_t pid;

        snprintf(at.sun_path, sizeof at.sun_path, "%.100s", path);
        (void)unlink(path);
        assert_return_code(bind(listener, (struct sockaddr *)&at, sizeof at), errno);
        assert_return_code(listen(listener, 4), errno);
        assert_return_code(pid = fork(), errno);
        if (pid > 0)
                return pid;
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (;;) {
                CLEANUP(closep) int fd = accept(listener, NULL, NULL);
                char request[1024];

                if (read(fd, request, sizeof request) < 0 ||
                    dprintf(fd, "HTTP/1.0 200 OK\r\n\r\n%s", report) < 0)
                        _exit(1);
        }
}

static inline void reporting_agent_stop(pid_t pid) {
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
}

#endif
