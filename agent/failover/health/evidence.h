/* Rules that compare a local fault with the measurements of the other masters (docs/health.md). They are
 * pure: the time is an argument, and they use no clock, socket, log or malloc.
 *
 * A fault that other masters may share must not move the VIP, because the move would not help. The VIP
 * owner therefore requests fresh measurements, and hands over only to a master that was measured as
 * healthier after that request. */
#ifndef AGENT_HEALTH_EVIDENCE_H
#define AGENT_HEALTH_EVIDENCE_H

#include "agent/failover/health/exchange.h"

struct evidence_params {
        uint64_t hold_us; /* minimum duration of a pending fault; not applied if all faults are timeouts */
        uint64_t busy_us; /* how long a busy API server may time out without interruption */
        uint64_t overload_us; /* the same, if it answers in between but does not recover */
        uint64_t again_us;    /* interval between requests */
        uint64_t
                gather_us; /* wait for better replies after the first eligible one, unless all have replied */
        uint32_t timeout_us[HEALTH_CHECKS]; /* timeouts of the local probes */
};
extern const struct evidence_params evidence_params_default; /* timeout_us is not set */

struct evidence {
        struct evidence_params params;
        uint64_t nonce, asked_us; /* of the outstanding request; nonce 0: none */
        unsigned asked, timeouts;
        uint64_t delayed;     /* one bit for each recent successful probe of the API server */
        uint64_t fit_us;      /* when an eligible successor was found, or VRRP_NEVER */
        uint64_t deadline_us; /* when to call evidence_step() again, or VRRP_NEVER */
};
enum evidence_do {
        EVIDENCE_NOTHING,
        EVIDENCE_ASK,     /* call exchange_ask(e->asked) and store its nonce in e->nonce */
        EVIDENCE_GIVE_UP, /* call health_concede(), then hand over to *ret_succ */
};

void evidence_init(struct evidence *e, const struct evidence_params *p);
/* Records the duration of a successful probe of the local API server. */
void evidence_answered(struct evidence *e, uint32_t took_us);
/* Returns the next action. Call it after every result, after every peer report and at deadline_us, and
 * repeat until it returns EVIDENCE_NOTHING. */
enum evidence_do evidence_step(struct evidence *e, const struct health *h, const struct exchange *x,
                               uint64_t now_us, uint64_t *ret_succ);
/* Returns true if the VIP may move to this peer while the local status is `own`. The peer must be
 * reachable, not a witness, not in standby, and at least as healthy. */
bool evidence_fit(const struct exchange_peer *p, enum vrrp_class own, uint64_t now_us);

/* Returns true if a probe took less than half of its timeout. */
bool evidence_is_quick(const struct evidence *e, enum health_check c, uint32_t took_us);
/* Orders the peers by (status, priority, ID). */
bool evidence_ranks_before(const struct exchange_peer *a, const struct exchange_peer *b);
/* Returns the best eligible peer, or NULL. */
const struct exchange_peer *evidence_best(const struct exchange *x, enum vrrp_class own, uint64_t now_us);

struct evidence_clock {                  /* the clock of one master */
        enum clock_verdict verdict;      /* the master's own verdict */
        double correction_s, distance_s; /* distance_s is INFINITY without a time source */
        bool orphan;                     /* see struct clock_state; known only for the local clock */
        bool compared;                   /* the next three fields are valid */
        double offset_s, system_s;       /* its clock minus ours: corrected time, raw system clock */
        double error_s;                  /* error bound of both offsets */
};
/* Returns the outcome of the clock check after a comparison with the other masters' clocks. `r` is the
 * local result. An outlier counts as beyond the limit, regardless of its own verdict. A fault is ignored
 * if no other master's clock is better. */
enum health_outcome evidence_clock(const struct evidence_clock *own, const struct health_result *r,
                                   const struct evidence_clock *peers, size_t n, double limit_s,
                                   char detail[HEALTH_REASON]);
/* Collects the clocks of all peers that have a fresh report and an enabled clock check. Returns their
 * number. */
size_t evidence_clocks(const struct exchange *x, uint64_t now_us, struct evidence_clock out[EXCHANGE_PEERS]);

#endif
