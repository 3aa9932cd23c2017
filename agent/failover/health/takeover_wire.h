/* The TAKEOVER message, a health message (exchange_wire.h) that each agent sends to all members once a
 * second, and when an answer changes. It has the sender's observations for takeover.h.
 * Pure.
 *
 *   1  version: 1
 *   1  type: EXCHANGE_TAKEOVER
 *   8  nonce: 0
 *   2  etcd's peer port, if the sender can connect to it on its own node IP; otherwise 0
 *   2  the same for the API server's port
 *   4  checksum of the configured VIPs: see takeover_checksum()
 *   1  number of members with a blocked path, at most 16; then for each:
 *   8  - member ID
 *   1  - flags: 1 no connection to its etcd, 2 none to its API server, 4 no message from its agent
 *   1  length of the reason why the sender's API server is not ready; then printable ASCII
 *
 * A sender that probes the API servers as a client (usability_probes.h) continues with:
 *
 *   8  member ID of the VIP's holder; 0: unknown
 *   1  the answer through the VIP: enum takeover_answer
 *   1  number of members with an answer, at most 16; then for each:
 *   8  - member ID
 *   1  - the answer on its node IP
 *
 * The rest is left out if it is all zero. It must stay shorter than the previous part, which would be
 * mistaken for it:
 *
 *   1  flags: 1 the sender has a default route for IPv4, 2 for IPv6
 *   1  flags: 1 it leads etcd, 2 it has withdrawn the endpoints of all members that state a fault (roles.h),
 *      4 its reads stall, 8 they are quick (reads.h), 16 its API server alone is stuck, 32 its hang has
 *      recently ended with a reset (reset_pause.h)
 *   1  why pods must leave its API server: enum role_fault
 *   2  the recent fsync time of its etcd in milliseconds; 0: unknown
 *   2  the rest of the pause of the resets in seconds; left out if there is none
 *
 * Further bytes, and unknown flags, answers and faults are ignored. */
#ifndef AGENT_HEALTH_TAKEOVER_WIRE_H
#define AGENT_HEALTH_TAKEOVER_WIRE_H

#include "vrrp/protocol/list.h"

enum {
        TAKEOVER_PORTS = 2,
        TAKEOVER_REASON = 160,
        TAKEOVER_MESSAGE_MAX = 37 + 18 * VRRP_LIST_MEMBERS + TAKEOVER_REASON,
};

/* What a client gets when it opens a connection to an API server and requests /readyz. The order matters. */
enum takeover_answer {
        TAKEOVER_ANSWER_NONE,
        TAKEOVER_ANSWER_QUICK, /* ready, as a recent probe found in a third of the timeout */
        TAKEOVER_ANSWER_READY,
        TAKEOVER_ANSWER_LATE, /* the probe is still waiting, but has not failed yet */
        /* Failures that overload can cause: */
        TAKEOVER_ANSWER_TIMEOUT,
        TAKEOVER_ANSWER_NOT_READY,
        TAKEOVER_ANSWER_BROKEN,
        /* Failures that it cannot: */
        TAKEOVER_ANSWER_REFUSED,
        TAKEOVER_ANSWER_UNTRUSTED,
        TAKEOVER_ANSWERS,
};
static inline bool takeover_answer_works(enum takeover_answer a) {
        return a == TAKEOVER_ANSWER_QUICK || a == TAKEOVER_ANSWER_READY;
}
static inline bool takeover_answer_fails(enum takeover_answer a) {
        return a >= TAKEOVER_ANSWER_TIMEOUT;
}
static inline bool takeover_load_can_cause(enum takeover_answer failure) {
        return failure < TAKEOVER_ANSWER_REFUSED;
}
static inline bool takeover_etcd_can_cause(enum takeover_answer failure) {
        return failure <= TAKEOVER_ANSWER_NOT_READY;
}

struct takeover_answers {
        bool present; /* false: the sender does not probe, and the other fields are empty */
        uint64_t holder;
        enum takeover_answer vip;
        struct takeover_node_answer {
                uint64_t id;
                enum takeover_answer answer;
        } nodes[VRRP_LIST_MEMBERS];
        size_t n_nodes;
};

enum role_fault {
        ROLE_FAULT_NONE,
        ROLE_FAULT_DOWN,
        ROLE_FAULT_UNUSABLE, /* for the members */
        ROLE_FAULT_REJECTS,  /* the local check */
        ROLE_FAULT_DISK,
        ROLE_FAULTS,
};
enum takeover_reads {
        TAKEOVER_READS_NONE,
        TAKEOVER_READS_STALL,
        TAKEOVER_READS_QUICK, /* and one of them began after another member had reported a stall */
};
struct takeover_roles {
        bool leads, withdrew;
        enum role_fault fault;
        uint16_t fsync_ms;
        enum takeover_reads reads;
        bool stuck, relieved;
        uint16_t pause_s;
};

enum { TAKEOVER_ROUTE_IPV4 = 1, TAKEOVER_ROUTE_IPV6 = 2 };
struct takeover_report {
        uint16_t ports[TAKEOVER_PORTS]; /* by enum takeover_kind */
        uint32_t vips;
        struct takeover_blocked {
                uint64_t id;
                uint8_t kinds; /* bits 1 << enum takeover_kind */
        } blocked[VRRP_LIST_MEMBERS];
        size_t n_blocked;
        char not_ready[TAKEOVER_REASON];
        struct takeover_answers answers;
        uint8_t routes;
        struct takeover_roles roles;
};

/* Returns the 32-bit FNV-1a hash of the router ID and the address. The checksum of several VIPs is the sum of
 * their hashes, so their order does not matter. */
uint32_t takeover_checksum(uint8_t vrid, const struct vrrp_ip *vip);

/* Returns the length of the message. */
size_t takeover_encode(const struct takeover_report *report, uint8_t buf[TAKEOVER_MESSAGE_MAX]);
/* Returns false for a message of another type or version, and for a malformed one. */
bool takeover_decode(const uint8_t *body, size_t size, struct takeover_report *ret);

#endif
