/* The schedule on which an owner announces its VIPs (gratuitous ARP, unsolicited NA). It is pure: it uses
 * no clock, socket or log.
 *
 * A burst sends announcements immediately and after 5, 55, 255 and 1255 ms, for neighbors that lost one or
 * learned the old owner last. After that, one is sent every 30 s, for switches that age out their entries.
 * A new burst starts when another owner is seen, but only after a minimum pause, so that an unknown sender
 * cannot cause a flood. */
#ifndef VRRP_LINK_ANNOUNCE_H
#define VRRP_LINK_ANNOUNCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifndef VRRP_NEVER
#define VRRP_NEVER UINT64_MAX
#endif

struct vrrp_announce { /* initialize with vrrp_announce_stop() */
        bool on;
        unsigned sent;     /* announcements sent in this burst */
        uint64_t burst_us; /* start of this burst */
        uint64_t due_us;   /* next announcement; VRRP_NEVER: off */
};

/* Starts a burst after the VIPs were added. The first announcement is due immediately. */
void vrrp_announce_start(struct vrrp_announce *a, uint64_t now_us);
void vrrp_announce_stop(struct vrrp_announce *a);
/* Schedules a new burst because another host claimed one of the n VIPs. Does nothing while announcements
 * are off. */
void vrrp_announce_again(struct vrrp_announce *a, size_t n, uint64_t now_us);
/* Records that all VIPs were announced, and schedules the next announcement. */
void vrrp_announce_sent(struct vrrp_announce *a, uint64_t now_us);

#endif
