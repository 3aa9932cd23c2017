/* The health of this node relative to the other masters. This module combines checks.h, exchange.h and
 * vip.h. The daemon provides probes, sockets and routers through the ops. Pure: it uses no clock,
 * socket, log or malloc.
 *
 * Before health_node_join(), and always with the `ip` transport, nothing is exchanged, and checks.h alone
 * decides. Afterwards, the node reports to its peers and compares its clock with theirs. It also carries out
 * the decision. */
#ifndef AGENT_DECISION_NODE_H
#define AGENT_DECISION_NODE_H

#include "agent/failover/decision/standing.h"

struct health_when {
        uint64_t us;       /* monotonic */
        int64_t system_ns; /* the system clock, since 1970 */
};
/* The daemon's state of this node, apart from its health. */
struct health_self {
        uint8_t priority;
        bool standby, witness, maintenance;
        uint64_t gen;                /* of the newest member list on disk; 0: none */
        uint16_t sends;              /* key ID */
        uint16_t accepts[VRRP_KEYS]; /* key IDs */
        size_t n_accepts;
        uint8_t owns[EXCHANGE_GROUPS / 8]; /* one bit per virtual router ID: holds the VIP */
        struct etcd_space space;
};
/* Callbacks. They must not call health_node_*() directly, but may schedule such calls on the loop. */
struct health_node_ops {
        /* Reports that the published status has changed. */
        void (*published)(void *userdata, enum vrrp_class from, enum vrrp_class to, const char *reason);
        /* The remaining callbacks are only used after health_node_join(). */
        void (*send)(void *userdata, uint64_t dst, const uint8_t *body, size_t size); /* dst 0: all peers */
        void (*probe)(void *userdata, unsigned checks); /* probe now; bits 1 << enum health_check */
        /* Hands a group over to `succ`. Group 0 means all groups that are active here. Returns 0 or a
         * negative errno. */
        int (*give_up)(void *userdata, uint32_t group, uint64_t succ, const char *reason);
        void (*moved)(void *userdata, uint64_t nonce, enum exchange_moved result);
        void (*election_changed)(void *userdata); /* see health_node.election; may be NULL */
};
struct health_node {
        struct health *health; /* borrowed; read-only for other modules */
        struct health_node_ops ops;
        void *userdata;
        struct health_self self;
        uint32_t serial[HEALTH_CHECKS], took_us[HEALTH_CHECKS];
        struct exchange_clock clock;
        double clock_distance_s; /* INFINITY: no time source */
        bool clock_orphan;
        uint64_t stepped_us;      /* when a step of the system clock last caused a probe */
        enum vrrp_class election; /* for the routers on the sealed transport */

        bool joined;
        struct exchange exchange;
        struct standing standing;
        uint64_t holder;             /* the last known one of the control plane's VIP */
        uint64_t nonce, asked_us;    /* the request for the checks of the others; nonce 0: none */
        struct exchange_report told; /* the last report sent to all peers */
        uint64_t report_us;          /* when the next report is due */
        uint64_t deadline_us;        /* when to call health_node_tick(), or VRRP_NEVER */
};

/* Initializes *n and *health. */
void health_node_init(struct health_node *n, struct health *health, const struct health_params *p,
                      const struct health_node_ops *ops, void *userdata, struct health_when when);
/* Starts the exchange once the sealed transport is running. `id` is the local member ID, and `seed` is 64
 * random bits. */
void health_node_join(struct health_node *n, uint64_t id, uint64_t seed, struct health_when when);
/* Records the result of a check. For the clock check, call health_node_clock() first. */
void health_node_result(struct health_node *n, enum health_check c, const struct health_result *r,
                        struct health_when when);
/* Takes the clients' view from the takeover checks, and tells them which members fail their own checks. Call
 * it in each round and after each report, if this member probes. */
void health_node_view(struct health_node *n, struct takeover *t, struct health_when when);
void health_node_clock(struct health_node *n, const struct clock_state *s);
void health_node_self(struct health_node *n, const struct health_self *self, struct health_when when);
void health_node_list(struct health_node *n, const struct vrrp_list *list);
/* Notes that a session with the member has been verified. Sends a report immediately, because the VIP can
 * only move to a member whose report has arrived. */
void health_node_verified(struct health_node *n, uint64_t id, struct health_when when);
/* Handles the body of an authenticated datagram from the member `src`. */
void health_node_receive(struct health_node *n, uint64_t src, const uint8_t *body, size_t size,
                         struct health_when when);
void health_node_tick(struct health_node *n, struct health_when when);
/* Performs `vip move` to a member (0: the best one), after health_node_join(). If this node holds the
 * group's VIP, it hands the VIP over, sets *ret and returns 0. Otherwise it asks the owner and returns the
 * nonce with which ops.moved will deliver the result. DONE and UNFIT are final; NOT_ACTIVE from one node
 * says nothing about the others. */
uint64_t health_node_move(struct health_node *n, uint32_t group, uint64_t member, bool force,
                          struct health_when when, enum exchange_moved *ret);

#endif
