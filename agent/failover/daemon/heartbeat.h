/* The signs of life that the loop gives to systemd and to the cleaner. sd_notify() and sd-event's watchdog
 * are not used in the loop, because they block while systemd does not read its socket. */
#ifndef AGENT_DAEMON_HEARTBEAT_H
#define AGENT_DAEMON_HEARTBEAT_H

#include "agent/base/util/macros.h"
#include "agent/failover/daemon/cleaner.h"
#include <systemd/sd-event.h>

struct heartbeat;
/* Starts the periodic signs. The cleaner is borrowed. Returns 0 or a negative errno. */
int heartbeat_new(sd_event *loop, const struct cleaner *cleaner, struct heartbeat **ret);
void heartbeat_free(struct heartbeat *h); /* accepts NULL */
/* Returns the longest time between two signs, for each of which the loop wakes up. */
uint64_t heartbeat_gap_us(const struct heartbeat *h);
/* Sends a message of sd_notify(3). Drops it if systemd's socket is full, or if there is none. */
void heartbeat_notify(const struct heartbeat *h, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
