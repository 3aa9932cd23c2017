/* A virtual router (group) on one interface. It connects an election (protocol/fsm.h: RFC 9568;
 * protocol/lease.h: the majority lease), a transport (ip: protocol 112; sealed: sealed.h) and the kernel's
 * addresses (link/netlink.h, link/arp.h, link/nd.h). It never waits for the kernel, whose
 * work goes through the host's queue (link/queue.h), and it needs CAP_NET_RAW and
 * CAP_NET_ADMIN. All functions must be called from the thread of the host's event loop. Times are
 * microseconds of vrrp_now_us(). */
#ifndef VRRP_ROUTER_GROUP_H
#define VRRP_ROUTER_GROUP_H

#include "vrrp/link/address.h"
#include "vrrp/protocol/fsm.h"
#include "vrrp/protocol/lease.h"
#include "vrrp/protocol/wire.h"
#include "vrrp/router/host.h"

enum vrrp_transport { VRRP_TRANSPORT_IP, VRRP_TRANSPORT_SEALED };
enum vrrp_election { VRRP_ELECTION_PRIORITY, VRRP_ELECTION_MAJORITY };
enum { VRRP_MAX_VIPS = 32, VRRP_MAX_MEMBERS = 16 };
/* The kernel removes a VIP that is not refreshed within its lifetime. A refresh needs the RTNL lock, so the
 * VIPs outlast a lock that is held for the difference of these two times. */
enum { VRRP_LIFETIME_S = 6, VRRP_REFRESH_US = 1000000 };

struct vrrp_router_params {
        uint8_t vrid, priority; /* 1..255; priority 255 (address owner) only with election priority */
        uint8_t version;        /* ip: 3 (also when 0), or 2 (IPv4, whole seconds) */
        enum vrrp_sum sum;      /* ip, version 3 over IPv4: the checksum that is sent */
        uint32_t interval_us;   /* 10 ms .. 40.95 s in steps of 10 ms */
        enum vrrp_preempt preempt;
        uint64_t preempt_delay_us; /* additional wait before a better node preempts */
        bool accept;               /* Accept_Mode; false: this host drops packets to the VIPs */
        bool virtual_mac;          /* macvlan with 00:00:5e:00:01:VRID (IPv6: 02) */
        enum vrrp_transport transport;
        enum vrrp_election election;            /* majority needs sealed */
        struct vrrp_ip vips[VRRP_MAX_VIPS];     /* installed as /32 and /128 with IFA_PROTO VRRP_ADDR_PROTO */
        size_t n_vips;                          /* ip: all of one family; sealed: may be mixed */
        const char *interface;                  /* borrowed during the call */
        struct vrrp_ip self;                    /* node IP; none: the router picks one that is not a VIP */
        struct vrrp_ip peers[VRRP_MAX_MEMBERS]; /* ip: unicast destinations; none: multicast */
        size_t n_peers;
        struct vrrp_sealed *sealed; /* sealed: this interface's transport, borrowed */
        uint32_t group;             /* majority: the group's number on the transport; 0: vrid */
        uint64_t member;            /* sealed: this node's member id */
        struct vrrp_list list;      /* majority: the newest list on disk */
        bool witness;               /* majority: votes, but never holds the VIPs */
        uint32_t removal_us;        /* majority: R; 0: the minimum */
        /* For election priority only: another VRRP program on this host, which is about to stop, may hold
         * the VIPs. They are kept, with any prefix length. If all are present, this router is active from
         * its first start. */
        bool keep;
        struct vrrp_password password; /* ip, version 2 */
};

/* Callbacks to the owner of the router; each may be NULL. They are called from the event loop and from
 * start, stop, set_class, give_up, standby, list and free. They
 * must not block, free the router, or call it except to read its status. Strings and lists are valid only
 * during the call. */
struct vrrp_router_ops {
        /* A change to or from VRRP_ACTIVE is reported when the kernel has added or removed the VIPs. */
        void (*state_changed)(void *userdata, enum vrrp_state from, enum vrrp_state to, const char *reason);
        void (*link_changed)(void *userdata, bool up);
        /* Reports a warning, such as a rejected packet, another host that claims the VIP, or a restored
         * VIP. Rate-limited (link/notice.h). */
        void (*notice)(void *userdata, const char *text);
        /* Writes the list to disk outside the event loop, then calls vrrp_router_list() (lease rule 12).
         * Returns 0, or a negative errno if that is not possible now; the request is then repeated later. */
        int (*store_list)(void *userdata, const struct vrrp_list *list);
        /* Reports that the result of vrrp_router_interface() may have changed. */
        void (*interface_changed)(void *userdata);
        /* Reports, once, that vrrp_router_opened() has a result. */
        void (*opened)(void *userdata);
};

struct vrrp_peer { /* ip: any sender of advertisements; sealed: every other listed member */
        struct vrrp_ip address;
        uint64_t id; /* ip: 0 */
        uint8_t priority;
        enum vrrp_class class;
        uint64_t gen;     /* majority: generation of its list */
        uint64_t last_us; /* time of its last message; 0: never */
};
struct vrrp_router_status {
        enum vrrp_state state;
        const char *state_text; /* static: as vrrp_fsm_state_name(), or "candidate", "leaving" */
        uint8_t priority, priority_configured;
        uint32_t interval_us;
        bool link_up;
        bool address_present;   /* all VIPs are on the interface */
        bool keeps_connections; /* it holds the VIPs, or still expects them back after a pause */
        struct vrrp_ip self;
        struct vrrp_ip active; /* the active router, which may be this node; none: unknown */
        uint64_t active_id;    /* sealed: its member id, 0: unknown */
        uint64_t since_us;     /* time of the last state change */
        struct vrrp_peer peers[VRRP_MAX_MEMBERS];
        size_t n_peers;
        /* only for election majority */
        uint64_t lease_us;   /* expiry of the lease; 0: no lease */
        uint64_t promise_to; /* the member that this node acknowledged last; 0: none */
        uint64_t promise_us; /* expiry of that promise */
        uint64_t gen;        /* generation of the adopted list */
        unsigned n_members, majority;
        uint64_t guard_fired; /* removals by the guard thread */
        /* Removals that waited for the kernel until after the end of the lease, of all routers of the host.
         */
        uint64_t late_removals;
        struct vrrp_lease_counters lease;
        struct vrrp_counters {
                uint64_t sent, received, claims, releases, garp_sent, refreshes;
                uint64_t bad_checksum, bad_ttl, bad_length, bad_version, bad_type, bad_vrid, bad_interval,
                        bad_count, bad_source, other_addresses, address_repaired, conflicts;
                uint64_t late; /* wake-ups that were more than an interval late */
        } counters;
};

struct vrrp_interface;
struct vrrp_router;
/* Creates a router without starting it, and begins to open it: it removes stale VIPs (unless `keep` is set),
 * then opens its sockets. The caller owns *ret. Errors:
 * - -EINVAL: a parameter is out of range.
 * - -EEXIST: the host already has a router with that VRID and family on the interface. */
int vrrp_router_new(struct vrrp_host *h, const struct vrrp_router_params *p,
                    const struct vrrp_router_ops *ops, void *userdata, struct vrrp_router **ret);
/* Returns 0 if a new router is open. Until then, it may only be freed. Errors:
 * - -EINPROGRESS: ops->opened has not been called yet. All other errors are final.
 * - -ENODEV: the interface does not exist.
 * - -EPERM: CAP_NET_RAW or CAP_NET_ADMIN is missing.
 * - -EOPNOTSUPP: accept is false and the kernel has no nftables (link/accept.h). */
int vrrp_router_opened(const struct vrrp_router *r);
/* Starts the router as Backup, now or as soon as the link is up and has its primary address. The router
 * handles the loss and return of both. */
void vrrp_router_start(struct vrrp_router *r);
/* Stops the router. An active router gives up the VIPs and names the best known successor. Both are done
 * when the host's queue has settled; the sockets stay open. */
void vrrp_router_stop(struct vrrp_router *r);
/* Sets the node's class. An active router that becomes failed immediately gives up the VIPs to a better
 * node (ip: by advertising priority 0). */
void vrrp_router_set_class(struct vrrp_router *r, enum vrrp_class c, const char *reason);
/* Changes the priority (1..254) of a router with election majority. */
void vrrp_router_set_priority(struct vrrp_router *r, uint8_t priority);
/* Gives up the VIPs and names the member succ as successor (0: the best member). The ip transport
 * advertises priority 0 and ignores succ. `reason` is copied and passed to state_changed. Returns -EPERM
 * if the router is not active. */
int vrrp_router_give_up(struct vrrp_router *r, uint64_t succ, const char *reason);
/* Enters or leaves standby. In standby, the router gives up the VIPs and does not become active. With the
 * ip transport, it acts as if its class were failed. */
void vrrp_router_standby(struct vrrp_router *r, bool on);
/* Reports that the list has been stored on disk (election majority, lease rule 12). */
void vrrp_router_list(struct vrrp_router *r, const struct vrrp_list *list);
/* Sets whether the transport has lost machines that must be sent the list (election majority, lease rule
 * 16). */
void vrrp_router_lost(struct vrrp_router *r, bool any);
void vrrp_router_status(const struct vrrp_router *r, struct vrrp_router_status *ret);
/* Moves the router to another interface. It gives up the VIPs first, and keeps its promises to other
 * members. Move its sealed transport before. Call it periodically: with the same name, it retries whatever
 * has failed, including the opening of sockets. */
void vrrp_router_set_interface(struct vrrp_router *r, const char *name);
/* Returns the last known state of the router's interface (link/netlink.h). */
const struct vrrp_interface *vrrp_router_interface(const struct vrrp_router *r);
/* Returns true if something on this machine keeps the router from holding its VIPs, or a witness from
 * voting. Writes the cause and the remedy, or "". */
bool vrrp_router_obstacle(const struct vrrp_router *r, char *out, size_t size);
/* Stops and frees the router. Waits for the kernel, unless the router has failed to open. Accepts NULL. */
void vrrp_router_free(struct vrrp_router *r);

#endif
