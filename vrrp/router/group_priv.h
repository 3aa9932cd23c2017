/* The router's internals. They are shared only by group.c (life cycle), group_fsm.c and group_lease.c
 * (elections), group_wire.c and group_sealed.c (transports), group_address.c and group_change.c (VIPs),
 * group_connections.c (their connections), group_announce.c (announcements), group_open.c, group_link.c and
 * group_obstacle.c (interface), and the host's files (see host_priv.h). */
#ifndef VRRP_ROUTER_GROUP_PRIV_H
#define VRRP_ROUTER_GROUP_PRIV_H

#include "agent/base/util/macros.h"
#include "vrrp/link/accept.h"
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

#include <stdatomic.h>

#define VRRP_RTNL_CAUSE "Its RTNL lock was probably held, for example to delete the interfaces of pods"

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
        void (*added)(struct vrrp_router *r, int error);   /* the result of vrrp_router_claim() */
        void (*removed)(struct vrrp_router *r, int error); /* the result of vrrp_router_release() */
        void (*refused)(struct vrrp_router *r, int error); /* the kernel refused a VIP outside of a claim */
        void (*again)(struct vrrp_router *r);              /* retries the operation that the kernel refused */
        void (*status)(const struct vrrp_router *r, struct vrrp_router_status *ret);
        uint64_t (*deadline)(const struct vrrp_router *r);
};
/* Each election defines static functions with these names. link_changed avoids a clash with the C
 * library's link(). */
#define VRRP_ELECTION_OPS                                                                                    \
        {                                                                                                    \
                .init = init,                                                                                \
                .start = start,                                                                              \
                .stop = stop,                                                                                \
                .link = link_changed,                                                                        \
                .timer = timer,                                                                              \
                .check = check,                                                                              \
                .gap = gap,                                                                                  \
                .restart = restart,                                                                          \
                .rank = rank,                                                                                \
                .give_up = give_up,                                                                          \
                .standby = standby,                                                                          \
                .added = added,                                                                              \
                .removed = removed,                                                                          \
                .refused = refused,                                                                          \
                .again = again,                                                                              \
                .status = status,                                                                            \
                .deadline = deadline,                                                                        \
        }
extern const struct vrrp_election_ops vrrp_election_by_priority, vrrp_election_by_majority;

/* One address to add or to delete. */
struct vrrp_request {
        struct vrrp_ip address;
        uint8_t prefix;
        bool add;
        enum vrrp_purpose {
                VRRP_FOR_ELECTION,
                VRRP_FOR_FOREIGN,
                VRRP_FOR_MISSING,
                VRRP_FOR_UNUSABLE
        } purpose;
        int result; /* 0 or a negative errno; a request that is planned with an error is not sent */
};

/* In the order of their urgency. */
enum vrrp_change_kind {
        VRRP_CHANGE_RELEASE,
        VRRP_CHANGE_CLAIM,
        VRRP_CHANGE_REPAIR,
        VRRP_CHANGE_REFRESH,
        VRRP_CHANGE_KINDS
};
struct vrrp_change {
        bool wanted[VRRP_CHANGE_KINDS]; /* not yet submitted */
        uint64_t asked_us[VRRP_CHANGE_KINDS];
        atomic_bool canceled; /* a release is wanted, so the job skips its remaining adds */
        /* the current job; the loop writes none of this while it is busy */
        struct vrrp_job job;
        enum vrrp_change_kind kind;
        struct vrrp_link *link; /* a reference */
        unsigned ifindex;
        struct vrrp_vmac vmac;
        bool switches_ipv6;
        struct vrrp_request *requests; /* owned */
        size_t n, size;
        bool incomplete; /* some removals did not fit */
        uint64_t finished_us;
};

/* What an attempt to open the router waits for. */
enum vrrp_opening {
        VRRP_OPENING_NONE,
        VRRP_OPENING_PREPARE, /* a new router: the removal of stale VIPs, and the packet filter */
        VRRP_OPENING_LINK,    /* a new router: the scan of its interface */
        VRRP_OPENING_CREATE,  /* the multicast group, and the virtual MAC's interface */
        VRRP_OPENING_CARRIER, /* the scan of the latter */
};
struct vrrp_setup { /* the job of group_open.c */
        struct vrrp_job job;
        unsigned ifindex;
        int port_fd; /* -1: no multicast */
        struct vrrp_vmac vmac;
        unsigned removed; /* stale VIPs */
        bool absent;      /* afterwards, no interface had any of the VIPs */
        int error;
};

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
        enum vrrp_state state;      /* as last reported by state_changed */
        enum vrrp_state next_state; /* differs from `state` while the kernel adds or removes the VIPs */
        char next_reason[128];
        uint64_t since_us;
        const char *stood_for; /* majority: why it became a Candidate; static text */
        char why[128];         /* the caller's reason for the next state change, or "" */
        struct vrrp_ip active;
        uint64_t active_id;

        struct vrrp_link *link;    /* the link of p.interface */
        struct vrrp_link *carrier; /* has the VIPs: `link`, or the virtual MAC's interface */
        struct vrrp_vmac vmac;
        bool owes_advert;       /* an advertisement waits for `ipv6` */
        bool ipv6;              /* IPv6 is enabled on the virtual MAC's interface */
        struct vrrp_ip self;    /* node IP; none: the interface has none */
        uint64_t self_until_us; /* deadline for a missing node IP to return; else VRRP_NEVER */
        bool self_scan_due;     /* it has passed, and a scan will tell whether the node IP is back */
        bool ready, open;       /* fully created; sockets are open */
        bool subscribed;        /* to the sealed transport */
        bool privileged;        /* may add addresses */
        enum vrrp_opening opening;
        struct vrrp_setup setup;
        int open_error;               /* of the last attempt to open them */
        char move_to[IF_NAMESIZE];    /* the next interface, while the VIPs are being removed; or "" */
        bool usable;                  /* open, link running, and has a node IP */
        uint8_t mac[6];               /* as last announced */
        bool link_up;                 /* as last reported by link_changed */
        struct vrrp_port *port, *out; /* ip: the port of `link`; the port for sending. NULL: not open */

        bool owns;         /* the election wants the VIPs on the interface */
        bool had_vips;     /* it has wanted them since the last removal */
        uint64_t abort_us; /* when the orphaned connections are aborted; VRRP_NEVER: there are none */
        struct vrrp_change change;
        _Atomic uint64_t until_us;  /* deadline for adding and announcing them (lease rules 13 and 15) */
        bool refused;               /* the kernel refused a VIP, so the router is backing off */
        unsigned refusals;          /* consecutive refusals */
        bool theirs[VRRP_MAX_VIPS]; /* another program added it before the router started; it stays */
        uint64_t refresh_us;        /* VRRP_NEVER: off */

        struct vrrp_announce announce[VRRP_MAX_VIPS]; /* on from a claim's completion until the release */

        uint64_t next_us; /* key in the host's heap */
        size_t heap_at;

        struct vrrp_notices notices;
        struct vrrp_peer peers[VRRP_MAX_MEMBERS];
        size_t n_peers;
        struct vrrp_counters counters;
};

/* group.c */
/* Sets the state, and calls state_changed if it is different. A change to or from VRRP_ACTIVE waits for a
 * pending claim or release, so call it again when that has completed. */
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
/* Requests that all VIPs are added. The election's `added` gets the first error (-ETIME: until_us has
 * passed), unless a release is requested first. */
void vrrp_router_claim(struct vrrp_router *r);
/* Requests that all VIPs are removed, except those marked in `theirs`. The election's `removed` follows. */
void vrrp_router_release(struct vrrp_router *r);
void vrrp_router_plan(struct vrrp_router *r); /* fills in the requests for change.kind */
void vrrp_router_log_request(struct vrrp_router *r, const struct vrrp_request *q); /* and counts a repair */
bool vrrp_router_present(const struct vrrp_router *r);                             /* all VIPs are present */
bool vrrp_router_any_present(const struct vrrp_router *r); /* a VIP that triarch added is present */
bool vrrp_router_given(const struct vrrp_router *r);       /* all are present, with any prefix length */
void vrrp_router_find_theirs(struct vrrp_router *r);       /* call before the first claim */
/* Checks whether a VIP is one of the machine's own addresses. Adding it would then fail, or make triarch
 * take it over. */
bool vrrp_router_is_taken(const struct vrrp_router *r);
/* Starts a backoff after the kernel refused a VIP, and returns its end. The backoff grows each time,
 * because every attempt by a better node takes the VIP away from its current owner. */
uint64_t vrrp_router_refused_until(struct vrrp_router *r);
/* Clears a refusal at the end of its backoff, unless the VIP is still one of the machine's own addresses.
 * Returns true if it has cleared one: the caller must then update the node's rank. */
bool vrrp_router_clear_refusal(struct vrrp_router *r);
void vrrp_router_refresh(struct vrrp_router *r);

/* group_change.c */
int vrrp_router_change_init(struct vrrp_router *r); /* -ENOMEM */
/* Requests a change. A repair makes the interface match the election's result. */
void vrrp_router_change(struct vrrp_router *r, enum vrrp_change_kind kind);
bool vrrp_router_awaits(const struct vrrp_router *r, enum vrrp_change_kind kind);
/* Checks whether IPv6 has yet to be enabled or disabled on the virtual MAC's interface. Only the active
 * router enables it. */
bool vrrp_router_switches_ipv6(const struct vrrp_router *r, bool on);

/* group_connections.c */
void vrrp_router_orphan_connections(struct vrrp_router *r); /* the VIPs are gone, but may return */
void vrrp_router_abort_connections(struct vrrp_router *r);  /* they will not; affects only orphans */
void vrrp_router_resume_connections(struct vrrp_router *r); /* they are returning */

/* group_announce.c */
void vrrp_router_announce(struct vrrp_router *r); /* starts a series after the VIPs were added */
/* Starts another series for a VIP (NULL: for all), if this router announces it. */
void vrrp_router_announce_again(struct vrrp_router *r, const struct vrrp_ip *vip,
                                enum vrrp_announce_cause cause);
void vrrp_router_silence(struct vrrp_router *r);
void vrrp_router_neighbour(struct vrrp_router *r, const struct vrrp_neighbour *seen);

/* group_open.c */
void vrrp_router_open(struct vrrp_router *r); /* begins the first attempt */
/* Begins another attempt, after which the router takes part in the election if its link is usable. */
void vrrp_router_enter(struct vrrp_router *r);
void vrrp_router_continue_opening(struct vrrp_router *r, const struct vrrp_link *l,
                                  int error); /* l was scanned */
void vrrp_router_close(struct vrrp_router *r);
void vrrp_router_vmac_up(struct vrrp_router *r);
void vrrp_router_vmac_mtu(struct vrrp_router *r, uint32_t mtu);

/* group_link.c */
bool vrrp_router_can_use_link(const struct vrrp_router *r);
void vrrp_router_leave_if_unusable(struct vrrp_router *r, const struct vrrp_interface *now);
/* Switches to the interface move_to, if there is one and nothing uses the old interface any more. */
void vrrp_router_continue_move(struct vrrp_router *r);
/* Handles a scan of l, which is r->link or r->carrier. `error` is 0 if the scan succeeded. */
void vrrp_router_scanned(struct vrrp_router *r, struct vrrp_link *l, int error);
/* Checks whether the source address must be link-local. */
bool vrrp_router_wants_link_local(const struct vrrp_router *r);
/* Selects the node IP among the interface's addresses. Returns the empty address if there is none. */
struct vrrp_ip vrrp_router_self(const struct vrrp_router *r, const struct vrrp_interface *i);

#endif
