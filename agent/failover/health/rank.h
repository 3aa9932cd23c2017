/* How well a master would serve the VIP's clients, from best to worst. The published health status cannot
 * tell that: a degraded master may have a wrong clock, or an API server that hangs. The values are part of
 * the wire format. */
#ifndef AGENT_HEALTH_RANK_H
#define AGENT_HEALTH_RANK_H

enum rank {
        RANK_GOOD,
        RANK_IMPAIRED,      /* it has a fault, but serves */
        RANK_MAY_NOT_SERVE, /* it has a fault, and the other members cannot tell whether it serves */
        RANK_NOT_SERVING,   /* the members cannot use its API server */
        RANK_DOWN,          /* its API server refuses connections */
        RANK_NOT_ELIGIBLE,  /* it cannot or must not hold the VIP */
        RANKS,
};
static inline bool rank_serves(enum rank rank) {
        return rank <= RANK_IMPAIRED;
}
static inline bool rank_may_serve(enum rank rank) {
        return rank <= RANK_MAY_NOT_SERVE;
}

#endif
