/* The comparison of the local clock with the other masters' (docs/reference/health-checks.md). Pure. */
#ifndef AGENT_HEALTH_EVIDENCE_CLOCK_H
#define AGENT_HEALTH_EVIDENCE_CLOCK_H

#include "agent/failover/health/exchange.h"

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
/* Tells whether a time source, which may be another master, steers a clock with this verdict. */
bool evidence_clock_has_source(enum clock_verdict verdict);
/* Returns how far the `n` system clocks may differ. Unless most of them have a source, they drift freely, and
 * only a serious error counts. */
double evidence_clock_limit_s(size_t n, size_t with_source, double limit_s);
/* Returns a peer's clock. The offsets include a step of the local clock since the last comparison, because
 * timers start their work at the very moment of a jump. */
struct evidence_clock evidence_clock_of(const struct exchange_peer *p, struct exchange_now now);
/* Collects the clocks of all peers that have a fresh report. Returns their number. */
size_t evidence_clocks(const struct exchange *x, struct exchange_now now,
                       struct evidence_clock out[EXCHANGE_PEERS]);

#endif
