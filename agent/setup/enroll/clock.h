/* Comparison of two clocks during one exchange. A node's clock is CLOCK_REALTIME plus chronyd's
 * correction, in nanoseconds since 1970. All functions except enroll_clock_now() are pure. */
#ifndef AGENT_ENROLL_CLOCK_H
#define AGENT_ENROLL_CLOCK_H

#include "agent/base/common/time_text.h"
#include <stdint.h>

/* Reads this node's clock and applies `correction`, in seconds (see struct clock_state). */
int64_t enroll_clock_now(double correction);

/* Returns how far `theirs` lies outside the interval from `sent` to `received` on our clock, during which
 * it was read. The result is in seconds, positive if their clock is ahead, and 0 inside the interval.
 * Network delays and machine load therefore never count as a difference, and can hide a difference of at
 * most their own length. */
double enroll_clock_distance(int64_t theirs, int64_t sent, int64_t received);

/* Formats a time as "2026-11-23T10:00:00.000Z". */
const char *enroll_time_text(int64_t ns, char out[TIME_TEXT_SIZE]);

#endif
