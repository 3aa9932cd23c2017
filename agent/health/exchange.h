/* What the agents of the masters tell one another (agent/health/exchange_wire.h), and the table of peers as a
 * value: no clock, socket, log or malloc. Only authentic messages of listed members arrive here
 * (vrrp/router/sealed.h).
 *
 * Times in `us` are of one monotonic clock, `clock_ns` is the node's own idea of the time: the system's clock
 * plus the correction that its chronyd still has to make, in ns since 1970. */
#ifndef AGENT_HEALTH_EXCHANGE_H
#define AGENT_HEALTH_EXCHANGE_H

#include "agent/health/exchange_wire.h"
#include "vrrp/protocol/list.h"

enum {
        EXCHANGE_PEERS = VRRP_LIST_MEMBERS,
        EXCHANGE_EVERY_US = 1000000,
        EXCHANGE_FRESH_US = 3000000, /* what is older does not count */
};

struct exchange_now {
        uint64_t us;
        int64_t clock_ns, correction_ns; /* the correction is contained in the clock */
};
struct exchange_peer { /* one other master */
        uint64_t id;
        bool heard;
        bool told; /* our report has left since it was first heard in this session: it knew ours by then */
        uint64_t upkeep_us; /* when it last said that it is in the middle of a step of upkeep, 0: never */
        uint64_t last_us, owned_us; /* of `report`, its newest; of the newest that had an address, 0: none */
        struct exchange_report report;
        struct etcd_space space; /* of its etcd, */
        uint64_t space_us;       /* as told then */
        bool compared;
        double offset_s,
                system_s; /* its clock minus ours: its own idea of the time, and the bare system clock */
        double error_s;   /* how far both may be off */
        uint64_t compared_us;
        uint64_t answers; /* nonce of `answer`, 0: none */
        struct exchange_report answer;
        struct {
                uint64_t nonce, asked_us; /* 0: nothing */
                unsigned asked, missing;  /* bits of checks */
        } wants;                          /* what it asked us to measure */
};

struct exchange;
/* Called from exchange_receive() and others; must not call back into the exchange. */
struct exchange_ops {
        void (*send)(void *userdata, uint64_t dst, const uint8_t *body, size_t size); /* dst 0: all */
        void (*measure)(void *userdata, unsigned checks); /* probe these at once */
        enum exchange_moved (*move)(void *userdata, uint32_t group, uint64_t member, bool force,
                                    uint64_t now_us);
        void (*moved)(void *userdata, uint64_t nonce, enum exchange_moved result);
};
struct exchange {
        uint64_t self, nonce; /* nonce: of the next question */
        struct exchange_ops ops;
        void *userdata;
        struct exchange_report own; /* as last set; clock_ns and fresh are filled in when it is sent */
        int64_t sent_ns; /* clock_ns of the report to all that an ECHO may answer; the correction contained */
        int64_t sent_correction_ns;
        uint64_t sent_us;
        bool owes; /* somebody may not have our report yet: exchange_send_report() is due now */
        size_t n;
        struct exchange_peer peer[EXCHANGE_PEERS];
};

/* seed: 64 random bits; nonces count from there. ops are copied; `move`, `moved` may be NULL. */
void exchange_init(struct exchange *x, uint64_t self, uint64_t seed, const struct exchange_ops *ops,
                   void *userdata);
/* Peers that are not in the list are forgotten. */
void exchange_set_list(struct exchange *x, const struct vrrp_list *list);
/* A session with it was proven. What we send now may come before the peer knows our session, too: so it is
 * told once more, when it is heard. */
void exchange_proven(struct exchange *x, uint64_t id);
/* Tell everyone. */
void exchange_send_report(struct exchange *x, const struct exchange_report *own, struct exchange_now now);
void exchange_receive(struct exchange *x, uint64_t src, const uint8_t *body, size_t size,
                      struct exchange_now now);
/* Ask all peers to probe these checks now; answers are peers whose `answers` is the nonce returned. */
uint64_t exchange_ask(struct exchange *x, unsigned checks);
/* A result of an own probe that began at started_us; x->own holds it already. Answers who waits for it. */
void exchange_measured(struct exchange *x, enum health_check c, uint64_t started_us,
                       const struct exchange_report *own, struct exchange_now now);
/* Ask whoever is active in the group to give it to the member (0: the best). The nonce, which ops.moved
 * repeats. */
uint64_t exchange_move(struct exchange *x, uint32_t group, uint64_t member, bool force);

const struct exchange_peer *exchange_find(const struct exchange *x, uint64_t id); /* NULL: never heard */
bool exchange_fresh(const struct exchange_peer *p, uint64_t now_us);              /* its report counts */
bool exchange_compared(const struct exchange_peer *p, uint64_t now_us);           /* its offset counts */

#endif
