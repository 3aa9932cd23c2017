/* The router's internals. They are shared only by group.c (life cycle), group_fsm.c and group_lease.c
 * (elections), group_wire.c and group_sealed.c (transports), group_address.c (VIPs), group_announce.c
 * (announcements), group_link.c and group_obstacle.c (interface), and the host's files (see host_priv.h). */
#ifndef VRRP_ROUTER_GROUP_PRIV_H
#define VRRP_ROUTER_GROUP_PRIV_H

#include "agent/base/util/macros.h"
#include "vrrp/link/accept.h"
#include "vrrp/link/announce.h"
#include "vrrp/link/clock.h"
#include "vrrp/link/neighbour.h"
#include "vrrp/link/netlink.h"
#include "vrrp/link/notice.h"
#include "vrrp/link/port.h"
#include "vrrp/link/sockdestroy.h"
#include "vrrp/link/vmac.h"
#include "vrrp/protocol/wire.h"
#include "vrrp/router/group.h"
#include "vrrp/router/host_priv.h"

/* The operations of an election. Each may change the router's state and perform actions. Only init can
 * fail. */
struct vrrp_election_ops {
        int (*init)(struct vrrp_router *r); /* returns 0 or a negative errno */
        void (*start)(struct vrrp_router *r);
        void (*stop)(struct vrrp_router *r, const char *reason);
        void (*link)(struct vrrp_router *r, bool usable, const char *reason); /* only after start */
        void (*timer)(struct vrrp_router *r);                 /* at its deadline, or at any other time */
        void (*check)(struct vrrp_router *r);                 /* checks for expiry without reading input */
        void (*gap)(struct vrrp_router *r, uint64_t late_us); /* after a late wake-up; input is drained */
        void (*restart)(struct vrrp_router *r);               /* after a suspend; the VIPs are removed */
        void (*rank)(struct vrrp_router *r, bool give_up,
                     const char *reason); /* class, refused or standby changed */
        int (*give_up)(struct vrrp_router *r, uint64_t succ, const char *reason);
        void (*standby)(struct vrrp_router *r);
        void (*refused)(struct vrrp_router *r, int error); /* the kernel refused a VIP outside of a claim */
        void (*again)(struct vrrp_router *r);              /* retries the operation that the kernel refused */
        void (*status)(const struct vrrp_router *r, struct vrrp_router_status *ret);
        uint64_t (*deadline)(const struct vrrp_router *r);
};
/* Each election defines static functions with these names. link_changed avoids a clash with the C
 * library's link(). */
#define VRRP_ELECTION_OPS                                                                                    \
        {                                                                                                    \
                .init = init, .start = start, .stop = stop, .link = link_changed, .timer = timer,            \
                .check = check, .gap = gap, .restart = restart, .rank = rank, .give_up = give_up,            \
                .standby = standby, .refused = refused, .again = again, .status = status,                    \
                .deadline = deadline,                                                                        \
        }
extern const struct vrrp_election_ops vrrp_election_by_priority, vrrp_election_by_majority;

struct vrrp_router {
        struct vrrp_router *next; /* in the host's list */
        struct vrrp_host *host;
        struct vrrp_router_params p; /* p.interface points to the link's name */
        struct vrrp_router_ops ops;
        void *userdata;

        const struct vrrp_election_ops *election;
        struct vrrp_fsm fsm;      /* election priority */
        struct vrrp_lease *lease; /* election majority; owned */
        struct vrrp_guard_slot *guard;
        struct vrrp_accept *accept; /* filter for Accept_Mode false; otherwise NULL */

        enum vrrp_class class;
        bool started, standby;
        enum vrrp_state state; /* as last reported by state_changed */
        uint64_t since_us;
        const char *stood_for; /* majority: why it became a Candidate; static text */
        char why[128];         /* the caller's reason for the next state change, or "" */
        struct vrrp_ip active;
        uint64_t active_id;

        struct vrrp_link *link;    /* the link of p.interface */
        struct vrrp_link *carrier; /* has the VIPs: `link`, or the virtual MAC's interface */
        struct vrrp_vmac vmac;
        bool ipv6;                    /* IPv6 is enabled on the virtual MAC's interface */
        struct vrrp_ip self;          /* node IP; none: the interface has none */
        uint64_t self_until_us;       /* deadline for a missing node IP to return; else VRRP_NEVER */
        bool ready, open;             /* fully created; sockets are open */
        int open_error;               /* of the last attempt to reopen them */
        bool usable;                  /* open, link running, and has a node IP */
        uint8_t mac[6];               /* as last announced */
        bool link_up;                 /* as last reported by link_changed */
        struct vrrp_port *port, *out; /* ip: the port of `link`; the port for sending. NULL: not open */

        bool owns;                     /* the election wants the VIPs on the interface */
        uint64_t until_us;             /* deadline for adding and announcing them (lease rules 13 and 15) */
        int add_error;                 /* majority: error of a refused claim, not yet handled */
        bool refused;                  /* the kernel refused a VIP, so the router is backing off */
        unsigned refusals;             /* consecutive refusals */
        bool theirs[VRRP_MAX_VIPS];    /* another program added it before the router started; it stays */
        struct vrrp_announce announce; /* on: this claim's first announcement was sent */
        uint64_t refresh_us;           /* VRRP_NEVER: off */

        uint64_t next_us; /* key in the host's heap */
        size_t heap_at;

        struct vrrp_notices notices;
        struct vrrp_peer peers[VRRP_MAX_MEMBERS];
        size_t n_peers;
        struct vrrp_counters counters;
};

/* group.c */
/* Sets the state, and calls state_changed if it is different. */
void vrrp_router_set_state(struct vrrp_router *r, enum vrrp_state to, const char *reason);
/* Returns the effective class, which is also failed if the kernel refused a VIP or the router is in
 * standby. */
enum vrrp_class vrrp_router_class(const struct vrrp_router *r);
void vrrp_router_notice(struct vrrp_router *r, unsigned kind, const struct vrrp_ip *who, const char *fmt, ...)
        PRINTF_LIKE(4, 5);
void vrrp_router_due(struct vrrp_router *r);      /* called by the host's timer at next_us */
void vrrp_router_schedule(struct vrrp_router *r); /* call when a deadline of the router changes */
void vrrp_router_late(struct vrrp_router *r, uint64_t late_us);
void vrrp_router_suspended(struct vrrp_router *r);
/* Finds the entry of a sender, or creates it. If id is 0, the lookup uses the address. */
struct vrrp_peer *vrrp_router_peer(struct vrrp_router *r, const struct vrrp_ip *address, uint64_t id);

/* group_fsm.c */
void vrrp_router_feed(struct vrrp_router *r, struct vrrp_event ev, const char *reason);
/* Handles an advertisement that passed every check. */
void vrrp_router_advert(struct vrrp_router *r, const struct vrrp_pdu *pdu, const struct vrrp_ip *src,
                        struct vrrp_peer *peer, uint64_t now_us);

/* group_lease.c */
void vrrp_router_lease_lost(struct vrrp_router *r, bool any);
void vrrp_router_lease_list(struct vrrp_router *r, const struct vrrp_list *list);
void vrrp_router_lease_message(struct vrrp_router *r, const struct vrrp_lease_msg *m, uint64_t now_us);

/* group_wire.c, group_sealed.c: functions that can fail return 0 or a negative errno */
int vrrp_router_wire_open(struct vrrp_router *r);
void vrrp_router_wire_close(struct vrrp_router *r);
void vrrp_router_wire_advertise(struct vrrp_router *r, uint8_t priority);
int vrrp_router_sealed_members(struct vrrp_router *r); /* opens the missing member sockets */
int vrrp_router_sealed_open(struct vrrp_router *r);
void vrrp_router_sealed_close(struct vrrp_router *r);
void vrrp_router_sealed_advertise(struct vrrp_router *r, uint8_t priority);
void vrrp_router_sealed_lease(struct vrrp_router *r, uint64_t dst, const struct vrrp_lease_msg *m);
/* Processes queued input before acting on a deadline, because a message may have arrived in time. */
void vrrp_router_drain(struct vrrp_router *r);

/* group_address.c */
/* Adds all VIPs to the interface. Returns 0, or the first error as a negative errno (-ETIME: until_us has
 * passed). */
int vrrp_router_claim(struct vrrp_router *r);
/* Removes all VIPs, except those marked in `theirs`. Returns 0, or a negative errno if the kernel refused. */
int vrrp_router_release(struct vrrp_router *r);
/* Enables or disables IPv6 on the virtual MAC's interface. Only the active router enables it. */
void vrrp_router_ipv6(struct vrrp_router *r, bool on);
bool vrrp_router_present(const struct vrrp_router *r);     /* all VIPs are present */
bool vrrp_router_any_present(const struct vrrp_router *r); /* a VIP that triarch added is present */
bool vrrp_router_given(const struct vrrp_router *r);       /* all are present, with any prefix length */
void vrrp_router_find_theirs(struct vrrp_router *r);       /* call before the first claim */
/* Checks whether a VIP is one of the machine's own addresses. Adding it would then fail, or make triarch
 * take it over. */
bool vrrp_router_is_taken(const struct vrrp_router *r);
/* Starts a backoff after the kernel refused a VIP, and returns its end. The backoff grows each time,
 * because every attempt by a better node takes the VIP away from its current owner. */
uint64_t vrrp_router_refused_until(struct vrrp_router *r);
bool vrrp_router_may_try(struct vrrp_router *r); /* after the backoff; false if a retry is pointless */
void vrrp_router_repair(struct vrrp_router *r);  /* makes the interface match the election's result */
void vrrp_router_refresh(struct vrrp_router *r);

/* group_announce.c */
void vrrp_router_announce(struct vrrp_router *r);       /* starts a burst after the VIPs were added */
void vrrp_router_announce_again(struct vrrp_router *r); /* neighbors may have learned another owner */
void vrrp_router_announce_due(struct vrrp_router *r);
void vrrp_router_silence(struct vrrp_router *r);
void vrrp_router_neighbour(struct vrrp_router *r, const struct vrrp_neighbour *seen);

/* group_link.c */
int vrrp_router_open(struct vrrp_router *r); /* opens the sockets of r->link */
void vrrp_router_close(struct vrrp_router *r);
bool vrrp_router_leave_if_unusable(struct vrrp_router *r, const struct vrrp_interface *now);
/* Handles a scan of l, which is r->link or r->carrier. `error` is 0 if the scan succeeded. */
void vrrp_router_scanned(struct vrrp_router *r, struct vrrp_link *l, int error);
/* Checks whether the source address must be link-local. */
bool vrrp_router_wants_link_local(const struct vrrp_router *r);
/* Selects the node IP among the interface's addresses. Returns the empty address if there is none. */
struct vrrp_ip vrrp_router_self(const struct vrrp_router *r, const struct vrrp_interface *i);

#endif
