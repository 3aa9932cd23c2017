/* The takeover checks: faults that do no harm until the VIP's holder fails, and that no health check sees.
 * Each member reports its observations to all others, so that every member also knows the paths between the
 * other two. The result changes the verdict, but never moves the VIP. Pure.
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
                     TAKEOVER_KINDS,
};
enum {
        TAKEOVER_ROUND_US = 1000000,
        TAKEOVER_FRESH_ROUNDS = 3, /* a report is valid for this long */
        TAKEOVER_HOLD_ROUNDS = 5,  /* the members notice a restart up to three rounds apart */
        TAKEOVER_PROBLEMS_MAX = 32,
};

struct takeover_problem {
        enum takeover_kind kind; /* TAKEOVER_KINDS: from a newer release */
        char node[VRRP_LIST_NAME], seen_by[VRRP_LIST_NAME];
        char message[2 * VRRP_LIST_NAME + TAKEOVER_REASON];
};
struct takeover_problems { /* a full list may be incomplete */
        struct takeover_problem v[TAKEOVER_PROBLEMS_MAX];
        size_t n;
};

struct takeover_member {
        bool reachable; /* set by the caller; true for this node */
        struct takeover_report report;
        unsigned fresh_rounds; /* 0: `report` is empty */
        uint8_t rounds[VRRP_LIST_MEMBERS]
                      [TAKEOVER_KINDS]; /* how long it has seen each fault of each member */
};
struct takeover { /* set the first two fields, and zero the rest */
        struct vrrp_list list;
        uint16_t election_port;
        struct takeover_member members[VRRP_LIST_MEMBERS]; /* in the order of the list */
        struct takeover_problems problems;
};

/* Stores the report of a member, which may be this node. Ignores an unknown ID. */
void takeover_store(struct takeover *t, uint64_t id, const struct takeover_report *report);
/* Updates t->problems. Call it once in each round. */
void takeover_judge(struct takeover *t);

const char *takeover_kind_name(enum takeover_kind kind);  /* as in the JSON report */
enum takeover_kind takeover_kind_parse(const char *name); /* TAKEOVER_KINDS: unknown */

#endif
