/* A monotonic clock that advances only when the program sleeps, and then without a delay. Time limits expire
 * at once, and a busy machine causes no timeout. It replaces two functions of the C library. */
#ifndef TESTS_VIRTUAL_CLOCK_H
#define TESTS_VIRTUAL_CLOCK_H

#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define VIRTUAL_SECOND_NS INT64_C(1000000000)
#define VIRTUAL_BEGIN_NS  (1000 * VIRTUAL_SECOND_NS)
#define VIRTUAL_END_NS    (VIRTUAL_BEGIN_NS + 3600 * VIRTUAL_SECOND_NS)

static _Atomic int64_t virtual_now_ns = VIRTUAL_BEGIN_NS;
/* Optional. While it points to false, a sleep only lets other threads and processes work. */
static atomic_bool *virtual_clock_runs;

int clock_gettime(clockid_t id, struct timespec *ret) {
        const int64_t now_ns = virtual_now_ns;

        if (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_RAW)
                return (int)syscall(SYS_clock_gettime, id, ret);
        *ret = (struct timespec){ now_ns / VIRTUAL_SECOND_NS, now_ns % VIRTUAL_SECOND_NS };
        return 0;
}

int nanosleep(const struct timespec *duration, struct timespec *left) {
        (void)left;
        if (virtual_clock_runs && !*virtual_clock_runs)
                return poll(NULL, 0, 1);
        virtual_now_ns += duration->tv_sec * VIRTUAL_SECOND_NS + duration->tv_nsec;
        if (virtual_now_ns > VIRTUAL_END_NS) {
                fputs("a wait has not ended within an hour of virtual time\n", stderr);
                abort(); /* cmocka cannot fail a test from another thread */
        }
        return 0;
}

#endif
