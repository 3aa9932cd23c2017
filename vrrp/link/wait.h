/* Waits with a deadline, for the blocking probes of preflight. The router itself never waits. */
#ifndef VRRP_LINK_WAIT_H
#define VRRP_LINK_WAIT_H

#include <stdint.h>

/* Returns the CLOCK_MONOTONIC time `ms` from now, in milliseconds. */
int64_t vrrp_deadline_ms(unsigned ms);
/* Waits for input. Returns 1 if fd is readable, 0 if the deadline has passed, or a negative errno. */
int vrrp_wait_readable(int fd, int64_t deadline_ms);

#endif
