/* A polling helper for blocking commands and services. It tracks a timeout, the pause between two polls,
 * and when the next progress message is due. */
#ifndef AGENT_BASE_WAIT_H
#define AGENT_BASE_WAIT_H

#include <stdint.h>

struct waiting {
        int64_t begun_us, end_us; /* CLOCK_MONOTONIC */
        int64_t told_us;          /* the last progress message; 0: the first is due at once */
        unsigned pause_ms;
};

struct waiting wait_begin(uint64_t limit_us, unsigned pause_ms);
bool wait_is_over(const struct waiting *w);
/* Pauses and returns true, or returns false at once if the timeout has expired. Use it as `while (!done()
 * && wait_more(&w));`. */
bool wait_more(const struct waiting *w);
/* Returns true if a progress message is due, which is every ten seconds, and records it as printed. */
bool wait_should_report(struct waiting *w);
double wait_seconds(const struct waiting *w); /* the time since wait_begin() */
unsigned wait_left_s(const struct waiting *w);

void wait_pause(unsigned ms);

#endif
