/* Detection of the master whose clock is wrong.
 *
 * Two values are compared. The corrected times (system clock + correction) reveal a faulty time source.
 * The raw system clocks reveal a clock that was set wrongly, although its chronyd knows the right time. */
#include "agent/failover/health/evidence_clock.h"
#include "agent/base/clients/clock_compare.h"
#include "agent/base/util/macros.h"
#include <math.h>
#include <sys/param.h>

constexpr double BETTER_FACTOR = 2;

bool evidence_clock_has_source(enum clock_verdict verdict) {
        return verdict == CLOCK_GOOD || verdict == CLOCK_OFFSET;
}

static bool has_source(const struct evidence_clock *c) {
        return evidence_clock_has_source(c->verdict);
}

double evidence_clock_limit_s(size_t n, size_t with_source, double limit_s) {
        return 2 * with_source > n ? limit_s : CLOCK_SERIOUS_S;
}

static double system_limit_s(const struct evidence_clock *own, const struct evidence_clock *peers, size_t n,
                             double limit_s) {
        size_t compared = 1, with_source = has_source(own);

        for (const struct evidence_clock *p = peers; p < peers + n; p++) {
                compared += p->compared;
                with_source += p->compared && has_source(p);
        }
        return own->orphan ? limit_s : evidence_clock_limit_s(compared, with_source, limit_s);
}

/* Every system clock counts, whatever its chronyd says: after a jump, chronyd has no source for minutes. */
static void system_clocks(const struct evidence_clock *peers, size_t n, struct clock_readings *ret) {
        *ret = (struct clock_readings){ .n = 1 };
        for (const struct evidence_clock *p = peers; p < peers + n; p++)
                if (p->compared)
                        clock_readings_add(ret, (struct clock_reading){ .offset_s = p->system_s,
                                                                        .error_s = p->error_s });
}

static void corrected_times(const struct evidence_clock *peers, size_t n, struct clock_readings *ret) {
        *ret = (struct clock_readings){ .n = 1 };
        for (const struct evidence_clock *p = peers; p < peers + n; p++)
                if (p->compared && has_source(p))
                        clock_readings_add(ret, (struct clock_reading){ .offset_s = p->offset_s,
                                                                        .error_s = p->error_s });
}

/* Returns the worse result of both comparisons, and its distance from the majority.
 *
 * Without a time server, a correction only tells whom chronyd follows at the moment, and the masters change
 * their leader minutes apart. Only the system clocks are compared then. */
static enum clock_vote compare(const struct evidence_clock *own, const struct evidence_clock *peers, size_t n,
                               double limit_s, double *ret_ahead_s) {
        enum clock_vote system, corrected;
        struct clock_readings all;
        double ahead_s;

        system_clocks(peers, n, &all);
        system = clock_vote(&all, 0, system_limit_s(own, peers, n, limit_s), ret_ahead_s);
        if (system == CLOCK_OUTLIER || own->orphan || !has_source(own))
                return system;
        corrected_times(peers, n, &all);
        corrected = clock_vote(&all, 0, limit_s, &ahead_s);
        if (corrected >= system)
                *ret_ahead_s = ahead_s;
        if (corrected != CLOCK_OUTLIER && (corrected == CLOCK_NO_MAJORITY || system == CLOCK_NO_MAJORITY))
                return CLOCK_NO_MAJORITY;
        return MAX(system, corrected);
}

/* Tells whether the majority contradicts a peer, whose own chronyd may be content. */
static bool is_outlier(const struct evidence_clock *peers, size_t n, size_t who, double limit_s) {
        struct clock_readings all;
        size_t at = 0;
        double unused;

        system_clocks(peers, n, &all);
        for (size_t i = 0; i <= who; i++)
                at += peers[i].compared;
        return peers[who].compared && clock_vote(&all, at, limit_s, &unused) == CLOCK_OUTLIER;
}

static bool agrees_with_good_clock(const struct evidence_clock *peers, size_t n, double limit_s) {
        for (const struct evidence_clock *p = peers; p < peers + n; p++)
                if (p->verdict == CLOCK_GOOD && p->compared && fabs(p->system_s) - p->error_s <= limit_s)
                        return true;
        return false;
}

/* Returns the error bound of a clock. */
static double bound(const struct evidence_clock *c) {
        return fabs(c->correction_s) + c->distance_s;
}

/* Returns true if this peer would be a better VIP owner, given the local fault. If all clocks drift
 * together, a slightly longer path to the time source makes one master exceed the limit first, although no
 * other master is really better. */
static bool is_better(const struct evidence_clock *own, const struct evidence_clock *p, double limit_s) {
        if (p->verdict != CLOCK_GOOD)
                return false;
        if (!has_source(own))
                return true;
        if (fabs(own->correction_s) <= limit_s)
                return bound(p) * BETTER_FACTOR <= bound(own);
        return !p->compared || fabs(p->offset_s) - p->error_s > limit_s ||
               fabs(p->system_s) - p->error_s > limit_s;
}

static bool any_better(const struct evidence_clock *own, const struct evidence_clock *peers, size_t n,
                       double limit_s) {
        /* A follower calls its clock good, but that clock is no better than its leader's. */
        if (own->orphan && agrees_with_good_clock(peers, n, limit_s))
                return false;
        for (size_t i = 0; i < n; i++)
                if (is_better(own, &peers[i], limit_s) &&
                    !is_outlier(peers, n, i, system_limit_s(own, peers, n, limit_s)))
                        return true;
        return n == 0; /* without peers, the local verdict applies */
}

static void describe_outlier(double ahead_s, double limit_s, char detail[HEALTH_REASON]) {
        const struct clock_finding f = { .reference = CLOCK_BY_MAJORITY, .ahead_s = ahead_s };

        snprintf(detail, HEALTH_REASON, "%.100s (limit %.3f s)", clock_error_text(&f).v, limit_s);
}

enum health_outcome evidence_clock(const struct evidence_clock *own, const struct health_result *r,
                                   const struct evidence_clock *peers, size_t n, double limit_s,
                                   char detail[HEALTH_REASON]) {
        enum health_outcome outcome = r->outcome;
        bool fault = outcome > HEALTH_MARGINAL, known;
        double distance_s = 0;
        enum clock_vote k = compare(own, peers, n, limit_s, &distance_s);

        if (k == CLOCK_OUTLIER) {
                describe_outlier(distance_s, system_limit_s(own, peers, n, limit_s), detail);
                return HEALTH_OFFSET;
        }
        snprintf(detail, HEALTH_REASON, "%.200s", r->detail);
        /* Both chronyd and the majority indicate a local fault, so no error margin is needed. Masters that
         * all follow the same wrong source differ by less than half the limit, regardless of when they
         * poll. */
        known = k != CLOCK_NO_MAJORITY && fabs(own->correction_s) > limit_s;
        if (fault && known && fabs(distance_s) > limit_s / 2)
                return outcome;
        if (fault && (known || !any_better(own, peers, n, limit_s))) {
                snprintf(detail, HEALTH_REASON, "%.160s; no other master has a better clock", r->detail);
                outcome = HEALTH_OK;
        }
        return outcome == HEALTH_OK && k == CLOCK_NEAR_MAJORITY ? HEALTH_MARGINAL : outcome;
}

struct evidence_clock evidence_clock_of(const struct exchange_peer *p, struct exchange_now now) {
        const struct exchange_clock *c = &p->report.clock;
        const double step_s = exchange_step_s(p, now);

        return (struct evidence_clock){
                .verdict = c->verdict,
                .correction_s = (double)c->correction_ns / 1e9,
                .distance_s =
                        c->distance_us == EXCHANGE_DISTANCE_NONE ? INFINITY : (double)c->distance_us / 1e6,
                .compared = exchange_compared(p, now.us),
                .offset_s = p->offset_s - step_s,
                .system_s = p->system_s - step_s,
                .error_s = p->error_s,
        };
}

size_t evidence_clocks(const struct exchange *x, struct exchange_now now,
                       struct evidence_clock out[EXCHANGE_PEERS]) {
        size_t n = 0;

        for (const struct exchange_peer *p = x->peer; p < x->peer + x->n; p++)
                if (exchange_fresh(p, now.us))
                        out[n++] = evidence_clock_of(p, now);
        return n;
}
