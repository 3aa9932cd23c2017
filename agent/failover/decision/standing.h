/* The facts for the decision (vip.h): this master's rank and its causes, and the other members' ranks.
 * They come from the local checks, the members' reports and the clients' view. Pure.
 *
 * Some faults show only while a master holds the VIP, such as a firewall rule for the VIP, or too much load.
 * A master therefore remembers how it has lost the VIP. That penalty keeps the VIP from returning without
 * need, and from circling among masters that all have the fault. */
#ifndef AGENT_DECISION_STANDING_H
#define AGENT_DECISION_STANDING_H

#include "agent/failover/decision/vip.h"
#include "agent/failover/health/exchange.h"
#include "agent/failover/health/takeover.h"

struct standing { /* starts zeroed. A time `since` is 0 while its condition does not hold */
        struct decision_facts facts;
        uint64_t worked_us[EXCHANGE_PEERS]; /* when each candidate last answered the members */

        unsigned failing, timeouts; /* the local checks with a cause; bits 1 << enum health_check */
        enum health_impact impact[HEALTH_CHECKS]; /* of the last fault */
        uint64_t delayed;                         /* one bit for each recent answer of the API server */
        bool rejects;                             /* the last one was an error */
        unsigned status;                          /* its HTTP status */
        uint64_t slow_us;                         /* the last slow answer of the API server or etcd */

        struct takeover_view view;
        uint64_t holds_since_us, unusable_since_us, works_since_us, vip_works_since_us;
        bool has_served; /* the VIP has worked here after the clients arrived */

        uint64_t lost_us, timed_out_us; /* when it last handed the VIP over; and for timeouts */
        bool suspect;                   /* only the VIP has failed here */
        unsigned failures;              /* how often, since the VIP last worked here */
        unsigned fruitless;             /* the handovers since the VIP last worked anywhere */
};

/* Records the result of a local check. Call it before health_report(). */
void standing_result(struct standing *s, const struct health *h, enum health_check c,
                     const struct health_result *r, uint64_t now_us);
void standing_view(struct standing *s, const struct takeover_view *view, uint64_t now_us);
/* Updates s->facts. `nonce` identifies the current request for the candidates' checks; 0: none. */
void standing_update(struct standing *s, const struct health *h, const struct exchange *x, uint64_t nonce,
                     uint64_t now_us);
/* Records that this master hands the VIP over. */
void standing_lost(struct standing *s, const struct health *h, uint64_t now_us);
/* Tells whether the members cannot use this master, and none of its own checks explains that. */
bool standing_is_unexplained(const struct standing *s, const struct health *h);
/* Tells whether overload of this master can explain a failure of the members' requests. */
bool standing_is_overloaded(const struct standing *s, const struct health *h, enum takeover_answer failure,
                            uint64_t now_us);
/* Tells whether a master that clients could not use may be healthy again. */
bool standing_has_recovered(const struct standing *s, uint64_t now_us);

#endif
