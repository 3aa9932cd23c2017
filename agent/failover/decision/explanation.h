/* The decision (vip.h) as the operator sees it, in the log and in `triarch vip status`. Nothing here affects
 * the decision. Pure. */
#ifndef AGENT_DECISION_EXPLANATION_H
#define AGENT_DECISION_EXPLANATION_H

#include "agent/failover/decision/vip.h"
#include "agent/failover/health/exchange_wire.h"

struct health_node;

struct explanation_stay {
        uint64_t id;             /* a candidate; or the holder, for the whole decision */
        enum stay_reason reason; /* STAY_REASONS: unknown */
        uint32_t wait_ms;        /* until the VIP may move; 0: no delay is running */
};
struct explanation_rank {
        enum rank rank;
        char cause[EXCHANGE_REASON]; /* "" for RANK_GOOD */
        bool has_penalty;
        uint32_t penalty_ms; /* it lasts this long, and until the VIP works */
};
struct explanation { /* what only one member knows */
        struct explanation_rank own;
        struct explanation_stay stays[VRRP_LIST_MEMBERS + 1]; /* only from a holder, whose own is the first */
        size_t n;
};

/* Explains this member's current state. */
void explanation_make(const struct health_node *n, uint64_t now_us, struct explanation *ret);
/* Returns another member's rank as the local decision sees it. `its` is that member's recent explanation, or
 * NULL. */
struct explanation_rank explanation_of_peer(const struct health_node *n, uint64_t id,
                                            const struct explanation *its, uint64_t now_us);
/* Describes why the members cannot use this master. They must have found that. */
void explanation_clients(const struct health_node *n, char ret[EXCHANGE_REASON]);
/* Describes the fault for which this master yields. Call it before the facts change. */
void explanation_move(const struct health_node *n, enum cause cause, char ret[EXCHANGE_REASON]);

struct stay_words {
        const char *name;               /* in JSON */
        const char *holder, *candidate; /* why the VIP stays here, and why it does not go there */
};
extern const struct stay_words stay_words[STAY_REASONS];
struct rank_words {
        const char *name, *text; /* in JSON, and for the operator */
};
extern const struct rank_words rank_words[RANKS];

#endif
