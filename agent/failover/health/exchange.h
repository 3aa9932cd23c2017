/* The health exchange between the masters' agents (agent/failover/health/exchange_wire.h) and its table of
 * peers. It uses no clock, socket, log or malloc. Only authenticated messages from listed members arrive here
 * (vrrp/router/sealed.h).
 *
 * Times in `us` are on one monotonic clock. `clock_ns` is the node's corrected time: the system clock plus
 * the correction that its chronyd has yet to apply, in nanoseconds since 1970. */
#ifndef AGENT_HEALTH_EXCHANGE_H
#define AGENT_HEALTH_EXCHANGE_H

#include "agent/failover/health/exchange_wire.h"
#include "vrrp/protocol/list.h"

enum {
        EXCHANGE_PEERS = VRRP_LIST_MEMBERS,
        EXCHANGE_EVERY_US = 1000000,
        EXCHANGE_FRESH_US = 3000000, /* older data is ignored */
};

struct exchange_now {
        uint64_t us;
        int64_t clock_ns, correction_ns; /* clock_ns includes the correction */
};
struct exchange_peer { /* another master */
        uint64_t id;
        bool seen;
        bool told; /* we have sent a report since its first one in this session, so it can verify ours */
        uint64_t maintenance_us;    /* when it last reported a running maintenance step; 0: never */
        uint64_t last_us, owned_us; /* time of `report`, and of the last report with a VIP; 0: none */
        struct exchange_report report;
        struct exchange_fault next_fault;
        enum rank next_rank;     /* stated for its next report; RANK_GOOD: none */
        struct etcd_space space; /* database size of its etcd member */
        uint64_t space_us;       /* when `space` was received */
        bool compared;
        double offset_s, system_s; /* its clock minus ours: corrected time, raw system clock */
        double error_s;            /* error bound of both offsets */
        uint64_t compared_us;
        int64_t compared_base_ns; /* our system clock minus our monotonic clock at that time */
        uint64_t answers;         /* nonce of `answer`, 0: none */
        struct exchange_report answer;
        struct {
                uint64_t nonce, asked_us; /* 0: no request */
                unsigned asked, missing;  /* bit masks of checks */
        } wants;                          /* the measurements that it has requested */
};

struct exchange;
/* Callbacks of exchange_receive() and other functions. They must not call back into the exchange. */
struct exchange_ops {
        void (*send)(void *userdata, uint64_t dst, const uint8_t *body, size_t size); /* dst 0: all peers */
        void (*measure)(void *userdata, unsigned checks); /* probe these checks now */
        enum exchange_moved (*move)(void *userdata, uint32_t group, uint64_t member, bool force,
                                    uint64_t now_us);
        void (*moved)(void *userdata, uint64_t nonce, enum exchange_moved result);
};
struct exchange {
        uint64_t self, nonce; /* nonce: for the next request */
        struct exchange_ops ops;
        void *userdata;
        struct exchange_report own; /* the latest local report; clock_ns and fresh are set on sending */
        int64_t sent_ns; /* corrected clock_ns of the last report to all peers, which an ECHO refers to */
        int64_t sent_correction_ns;
        uint64_t sent_us;
        bool sent_maintenance;
        bool owes; /* a peer may lack our report: call exchange_send_report() now */
        size_t n;
        struct exchange_peer peer[EXCHANGE_PEERS];
};

/* Initializes the exchange. `seed` is 64 random bits, from which nonces are counted. `ops` is copied; its
 * `move` and `moved` may be NULL. */
void exchange_init(struct exchange *x, uint64_t self, uint64_t seed, const struct exchange_ops *ops,
                   void *userdata);
/* Forgets the peers that are not in the list. */
void exchange_set_list(struct exchange *x, const struct vrrp_list *list);
/* Notes that a session with the peer has been verified. A report that we send now may arrive before the
 * peer has verified our session, so we send another one when the peer's first report arrives. */
void exchange_verified(struct exchange *x, uint64_t id);
/* Sends the report to all peers. */
void exchange_send_report(struct exchange *x, const struct exchange_report *own, struct exchange_now now);
void exchange_receive(struct exchange *x, uint64_t src, const uint8_t *body, size_t size,
                      struct exchange_now now);
/* Asks all peers to probe these checks now, and returns a nonce. A peer has replied when its `answers`
 * equals that nonce. */
uint64_t exchange_ask(struct exchange *x, unsigned checks);
/* Replies to the peers that wait for the result of a local probe that started at started_us. `own` already
 * includes the result. */
void exchange_measured(struct exchange *x, enum health_check c, uint64_t started_us,
                       const struct exchange_report *own, struct exchange_now now);
/* Asks the owner of the group to hand it over to `member` (0: the best one). Returns the nonce that
 * ops.moved will receive. */
uint64_t exchange_move(struct exchange *x, uint32_t group, uint64_t member, bool force);

const struct exchange_peer *exchange_find(const struct exchange *x, uint64_t id); /* NULL: unknown peer */
bool exchange_fresh(const struct exchange_peer *p, uint64_t now_us);              /* its report is recent */
bool exchange_compared(const struct exchange_peer *p, uint64_t now_us);           /* its offset is recent */
/* Returns how far the local system clock was set forward since the comparison with this peer, or 0. */
double exchange_step_s(const struct exchange_peer *p, struct exchange_now now);
/* Tells whether the local system clock was set since the last report, so that a new comparison is due. */
bool exchange_was_stepped(const struct exchange *x, struct exchange_now now);

#endif
