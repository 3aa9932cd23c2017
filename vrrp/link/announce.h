/* The schedule on which a host announces its VIPs of one family (gratuitous ARP, unsolicited NA). It is pure:
 * it uses no clock, socket, log or malloc.
 *
 * A series begins with an immediate announcement. Repetitions follow at growing intervals, for neighbors that
 * lost one, learned the old owner last, or were unreachable while the network converged. They never end,
 * because switches age out their entries. ARP requests and replies alternate, because some routers accept
 * only one kind.
 *
 * A switch with ARP inspection disables a port that sends more than 15 ARP packets in a second (Cisco's
 * default). The addresses therefore take turns, and send at most 8 repetitions in any second. The first
 * announcement of a series never waits, but it delays the repetitions. With 30 addresses or more, the rate
 * grows so that each has a turn within 5 s. */
#ifndef VRRP_LINK_ANNOUNCE_H
#define VRRP_LINK_ANNOUNCE_H

#include <stddef.h>
#include <stdint.h>

#ifndef VRRP_NEVER
#define VRRP_NEVER UINT64_MAX
#endif

struct vrrp_announce { /* one address; initially zero, except for userdata */
        struct vrrp_announce *next;
        void *userdata;
        bool on;
        unsigned sent;       /* announcements in this series */
        uint64_t series_us;  /* start of this series */
        uint64_t restart_us; /* start of the next series; VRRP_NEVER: none is planned */
        uint64_t repeat_us;  /* earliest time of the next repetition */
};
struct vrrp_announcer {              /* initially zero */
        struct vrrp_announce *first; /* the addresses that are on; borrowed */
        size_t n;
        uint64_t busy_us; /* when the packets so far would have been sent at the steady rate */
};
enum vrrp_announce_cause {
        VRRP_ANNOUNCE_WRONG,    /* neighbors have learned another MAC address */
        VRRP_ANNOUNCE_DOUBTFUL, /* they may have */
};

/* Starts a series after the address was added. `a` must stay valid until vrrp_announce_stop(). */
void vrrp_announce_start(struct vrrp_announcer *all, struct vrrp_announce *a, uint64_t now_us);
void vrrp_announce_stop(struct vrrp_announcer *all, struct vrrp_announce *a); /* even if it is off */
/* Plans a new series, after a minimum pause so that an unknown sender cannot cause a flood. A repetition
 * within that pause replaces it. Returns true if the schedule has changed, which it never does while the
 * address is off. */
bool vrrp_announce_again(const struct vrrp_announcer *all, struct vrrp_announce *a,
                         enum vrrp_announce_cause cause, uint64_t now_us);
/* Returns the time of the next announcement, or VRRP_NEVER. */
uint64_t vrrp_announce_deadline(const struct vrrp_announcer *all);
/* Returns an address to announce now, and records that as done. Returns NULL if none is due. */
struct vrrp_announce *vrrp_announce_pop(struct vrrp_announcer *all, uint64_t now_us, bool *ret_reply);

#endif
