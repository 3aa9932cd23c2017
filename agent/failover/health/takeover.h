/* The takeover checks: faults that no health check sees, because they only show from another machine.
 * Each member reports its observations to all others, so that every member also knows the paths between the
 * other two. The problems change the verdict. The members' votes on each API server also decide, through
 * decision/vip.h, whether its master may hold the VIP. Pure.
 *
 * Only members that this node can reach are judged, and only ports that their own machine can connect to. A
 * machine or a server that is down is left to the health checks. */
#ifndef AGENT_HEALTH_TAKEOVER_H
#define AGENT_HEALTH_TAKEOVER_H

#include "agent/failover/health/takeover_wire.h"

enum takeover_kind { /* the first three values are part of the wire format */
                     TAKEOVER_ETCD,
                     TAKEOVER_API,
                     TAKEOVER_ELECTION,
                     TAKEOVER_NOT_READY,
                     TAKEOVER_OTHER_VIP,
                     TAKEOVER_UNUSABLE,
                     TAKEOVER_VIP_UNUSABLE,
                     TAKEOVER_KINDS,
};
enum {
        TAKEOVER_ROUND_US = 1000000,
        TAKEOVER_FRESH_ROUNDS = 3, /* a report is valid for this long */
        TAKEOVER_HOLD_ROUNDS = 5,  /* the members notice a restart up to three rounds apart */
        TAKEOVER_VIP_ROUNDS = 3,   /* the same for the VIP, whose answers name its holder */
        TAKEOVER_PROBLEMS_MAX = 32,
};

struct takeover_problem {
        enum takeover_kind kind; /* TAKEOVER_KINDS: from a newer release */
        char node[VRRP_LIST_NAME], seen_by[VRRP_LIST_NAME];
        char message[2 * VRRP_LIST_NAME + TAKEOVER_REASON];
        bool untrusted;       /* the cause is the API server's certificate */
        bool server_in_doubt; /* a request has failed, and nothing shows that the server itself is ready */
};
struct takeover_problems { /* a full list may be incomplete */
        struct takeover_problem v[TAKEOVER_PROBLEMS_MAX];
        size_t n;
};

struct takeover_member {
        bool reachable; /* set by the caller; true for this node */
        bool ailing;    /* set by the caller: its own check of the API server or etcd fails */
        bool lossy;     /* it has lost packets, and no other member has had a response from it since */
        struct takeover_report report;
        uint8_t routes;        /* of its last report, however old */
        unsigned fresh_rounds; /* 0: `report` is empty */
        uint8_t rounds[VRRP_LIST_MEMBERS]
                      [TAKEOVER_KINDS]; /* how long it has seen each fault of each member */
};
struct takeover { /* set the first three fields, and zero the rest */
        struct vrrp_list list;
        uint16_t election_port;
        uint64_t holder; /* the member that holds the control plane's VIP now; 0: unknown */
        bool shuts_down; /* set by the caller: this node's API server is in its graceful shutdown */
        bool balances; /* set by the caller: the holder spreads the VIP's connections over the API servers */
        bool rests; /* set by the caller: the VIP has just moved, and a master's own checks cannot move it */
        uint8_t vip_rounds;
        struct takeover_member members[VRRP_LIST_MEMBERS]; /* in the order of the list */
        struct takeover_problems problems;
};

/* Stores the report of a member, which may be this node. Ignores an unknown ID. */
void takeover_store(struct takeover *t, uint64_t id, const struct takeover_report *report);
/* Updates t->problems. Call it once in each round. */
void takeover_judge(struct takeover *t);

/* Returns the default routes that most members have, but not the member `self`. */
unsigned takeover_missing_routes(const struct takeover *t, size_t self);

/* Returns a member's position in the list, or t->list.n for an unknown ID. */
size_t takeover_index(const struct takeover *t, uint64_t id);
/* Returns the first problem of a kind, or NULL. */
const struct takeover_problem *takeover_find(const struct takeover_problems *all, enum takeover_kind kind);

enum takeover_route { TAKEOVER_BY_NODE_IP, TAKEOVER_BY_VIP /* only for the holder */ };
/* Returns the answer that the member `observer` has from the API server of `node`. Both are positions in the
 * list. The holder's own answer is always that on its node IP. */
enum takeover_answer takeover_answer(const struct takeover *t, size_t observer, size_t node,
                                     enum takeover_route route);

/* What the reachable members say about one API server. */
struct takeover_votes {
        bool unusable; /* it is stuck; most others fail to use it; or its own master fails, and no other
                          succeeds */
        bool stuck;    /* its master says so (decision/roles.h). The others may still get a cached /readyz */
        bool works;    /* not unusable, and another member uses it, unless none probes it */
        bool quick;    /* it answers quickly for most members that probe it, and for one on another machine */
        enum takeover_answer cause; /* if unusable: its own failure, or else the lowest of the others */
        size_t observer;            /* a member with that failure */
};
struct takeover_votes takeover_votes(const struct takeover *t, size_t node, enum takeover_route route);
/* Tells whether the network loses a member's large packets: its API server works locally and accepts the
 * others' connections, but their requests time out. */
bool takeover_loses_packets(const struct takeover *t, size_t node);
enum { VERY_SLOW_MS = 250 }; /* an fsync; each write through that master then takes half a second */
/* The clients' view for one master. Zeroed: the members do not probe. */
struct takeover_view {
        uint64_t holder;
        bool holds;
        struct takeover_votes own, node_ip; /* `own` is through the VIP if this master holds it */
        bool fails_itself;                  /* its own request fails */
        bool vip_works;
        uint64_t slow_leader; /* etcd's leader, if its disk is very slow */
        size_t n;
        uint64_t ids[VRRP_LIST_MEMBERS];
        struct takeover_votes votes[VRRP_LIST_MEMBERS]; /* on the node IPs */
};
void takeover_view(const struct takeover *t, size_t self, struct takeover_view *ret);
struct takeover_votes takeover_view_of(const struct takeover_view *view, uint64_t id);

/* Checks whether the member `self` must leave the API server of `node` out of its load balancing. */
bool takeover_cannot_forward(const struct takeover *t, size_t self, size_t node);
/* Checks whether the last TCP handshake of `self` with that API server has failed. */
bool takeover_handshake_fails(const struct takeover *t, size_t self, size_t node);
const char *takeover_failure_text(enum takeover_answer failure); /* "the connection is refused" */

const char *takeover_kind_name(enum takeover_kind kind);  /* as in the JSON report */
enum takeover_kind takeover_kind_parse(const char *name); /* TAKEOVER_KINDS: unknown */

#endif
