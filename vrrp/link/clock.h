/* The clock that all of vrrp/ uses: CLOCK_MONOTONIC_RAW (lease rule 1). The event loop's timers use
 * CLOCK_MONOTONIC. */
#ifndef VRRP_LINK_CLOCK_H
#define VRRP_LINK_CLOCK_H

#include <stdint.h>
#include <systemd/sd-event.h>

#define VRRP_NEVER UINT64_MAX

/* Reads CLOCK_MONOTONIC_RAW, in microseconds. The event loop's cached time is not used, because it may be
 * stale. */
uint64_t vrrp_now_us(void);
/* Returns BOOTTIME - MONOTONIC in microseconds. The value changes only when the machine was suspended
 * (lease rule 1). */
int64_t vrrp_suspended_us(void);
/* Arms a one-shot CLOCK_MONOTONIC timer for the time at_us of vrrp_now_us(). VRRP_NEVER disables it. The
 * timer may fire early because the two clocks run at different rates, so the handler must read the clock
 * and arm it again. */
void vrrp_clock_arm(sd_event_source *timer, uint64_t at_us);

#endif
