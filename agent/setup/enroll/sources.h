/* Throttling of failed attempts per source address. Only the address that failed has to wait. An attacker
 * with a whole network of addresses is not limited by this, but a token has 82 random bits. Pure; the
 * caller passes the time. */
#ifndef AGENT_ENROLL_SOURCES_H
#define AGENT_ENROLL_SOURCES_H

#include "vrrp/protocol/ip.h"
#include <stdint.h>

enum { ENROLL_SOURCES = 256, ENROLL_PER_SOURCE = 2, ENROLL_HOLD_MAX_S = 64 };

struct enroll_source {
        struct vrrp_ip address;
        unsigned wrong, active; /* consecutive failures; open connections */
        int64_t seen_us, until_us;
};
struct enroll_sources {
        struct enroll_source v[ENROLL_SOURCES];
        size_t n;
};

/* Registers a connection from the address. Returns NULL if it must be rejected immediately, because the
 * address already has ENROLL_PER_SOURCE connections or ENROLL_SOURCES other addresses are being served.
 * *ret_hold_s receives the time that the address must still wait. */
struct enroll_source *enroll_source_enter(struct enroll_sources *s, struct vrrp_ip address, int64_t now_us,
                                          unsigned *ret_hold_s);
/* Registers the end of a connection. Consecutive failures block the address for 1, 2, 4, ...
 * ENROLL_HOLD_MAX_S seconds. The count is reset after ten minutes without a connection. */
void enroll_source_leave(struct enroll_sources *s, struct vrrp_ip address, bool wrong, int64_t now_us);
/* Returns true if any address is blocked. Exiting now would lose that state. */
bool enroll_sources_holding(const struct enroll_sources *s, int64_t now_us);

#endif
