/* The monotonic clock, for the deadlines of blocking commands and services. */
#ifndef AGENT_BASE_MONOTONIC_H
#define AGENT_BASE_MONOTONIC_H

#include <stdint.h>
#include <time.h>

/* Returns CLOCK_MONOTONIC in microseconds. */
static inline int64_t monotonic_us(void) {
        struct timespec t;

        clock_gettime(CLOCK_MONOTONIC, &t);
        return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

#endif
