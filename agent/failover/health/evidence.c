#include "agent/failover/health/evidence.h"
#include "agent/base/util/macros.h"

const struct evidence_params evidence_params_default = {
        .hold_us = 3000000,
        .busy_us = 5000000,
        .overload_us = 30000000,
        .again_us = 1000000,
        .gather_us = 50000,
};

enum {
        SLOW_FACTOR = 2,     /* after a timeout, a successor must respond within half of it */
        DELAYED_FACTOR = 10, /* an idle API server needs far less than a tenth of the timeout */
        BUSY_ANSWERS = 3,    /* a single delayed answer may include a TLS handshake */
};

void evidence_init(struct evidence *e, const struct evidence_params *p) {
        *e = (struct evidence){ .params = *p, .fit_us = VRRP_NEVER, .deadline_us = VRRP_NEVER };
}

bool evidence_fit(const struct exchange_peer *p, enum vrrp_class own, uint64_t now_us) {
        return exchange_fresh(p, now_us) && !p->report.standby && !p->report.witness &&
               p->report.class <= own;
}

bool evidence_is_quick(const struct evidence *e, enum health_check c, uint32_t took_us) {
        return (uint64_t)took_us * SLOW_FACTOR < e->params.timeout_us[c];
}

static bool measured_good(const struct evidence *e, const struct exchange_report *r, enum health_check c) {
        const struct exchange_check *k = &r->check[c];

        if (!k->enabled || !k->fresh || (k->last != HEALTH_OK && k->last != HEALTH_MARGINAL))
                return false;
        return !(e->timeouts >> c & 1) || evidence_is_quick(e, c, k->took_us);
}

/* Returns true if the peer is healthier, according to a measurement that it made after our request. */
static bool is_successor(const struct evidence *e, const struct health *h, const struct exchange_peer *p,
                         uint64_t now_us) {
        enum vrrp_class bad = h->pending.class;

        if (p->answers != e->nonce || !evidence_fit(p, bad, now_us) || p->report.class >= bad ||
            p->answer.class >= bad || p->answer.judged >= bad)
                return false;
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (e->asked >> c & 1 && !measured_good(e, &p->answer, c))
                        return false;
        return true;
}

bool evidence_ranks_before(const struct exchange_peer *a, const struct exchange_peer *b) {
        if (a->report.class != b->report.class)
                return a->report.class < b->report.class;
        if (a->report.priority != b->report.priority)
                return a->report.priority > b->report.priority;
        return a->id > b->id;
}

const struct exchange_peer *evidence_best(const struct exchange *x, enum vrrp_class own, uint64_t now_us) {
        const struct exchange_peer *best = NULL;

        for (size_t i = 0; i < x->n; i++)
                if (evidence_fit(&x->peer[i], own, now_us) &&
                    (!best || evidence_ranks_before(&x->peer[i], best)))
                        best = &x->peer[i];
        return best;
}

static const struct exchange_peer *successor(const struct evidence *e, const struct health *h,
                                             const struct exchange *x, uint64_t now_us) {
        const struct exchange_peer *best = NULL;

        for (size_t i = 0; i < x->n; i++)
                if (is_successor(e, h, &x->peer[i], now_us) &&
                    (!best || evidence_ranks_before(&x->peer[i], best)))
                        best = &x->peer[i];
        return best;
}

static bool all_answered(const struct evidence *e, const struct exchange *x, uint64_t now_us) {
        for (size_t i = 0; i < x->n; i++)
                if (exchange_fresh(&x->peer[i], now_us) && x->peer[i].answers != e->nonce)
                        return false;
        return true;
}

static void clear_request(struct evidence *e) {
        e->nonce = 0;
        e->fit_us = e->deadline_us = VRRP_NEVER;
}

static enum evidence_do ask(struct evidence *e, const struct health *h, uint64_t now_us) {
        e->asked = h->pending.checks;
        e->timeouts = h->pending.timeouts;
        e->asked_us = now_us;
        e->fit_us = VRRP_NEVER;
        e->deadline_us = now_us + e->params.again_us;
        return EVIDENCE_ASK;
}

void evidence_answered(struct evidence *e, uint32_t took_us) {
        const bool delayed = (uint64_t)took_us * DELAYED_FACTOR >= e->params.timeout_us[HEALTH_API_SERVER];

        e->delayed = e->delayed << 1 | delayed;
}

static bool is_busy(const struct evidence *e) {
        unsigned n = 0;

        for (uint64_t rest = e->delayed; rest; rest >>= 1)
                n += rest & 1;
        return n >= BUSY_ANSWERS;
}

/* Returns when the pending faults justify a request. A busy API server gets more time: the others are
 * faster only because they have no clients, and a failover would bring them the same load. */
static uint64_t request_due_us(const struct evidence *e, const struct health *h) {
        const struct health_pending *p = &h->pending;
        const uint64_t hung_us = h->item[HEALTH_API_SERVER].bad_since_us + e->params.busy_us;
        const uint64_t limit_us = p->since_us + e->params.overload_us;

        if (p->checks != p->timeouts)
                return p->since_us + e->params.hold_us;
        if (p->checks == 1U << HEALTH_API_SERVER && is_busy(e))
                return hung_us < limit_us ? hung_us : limit_us;
        return p->since_us;
}

enum evidence_do evidence_step(struct evidence *e, const struct health *h, const struct exchange *x,
                               uint64_t now_us, uint64_t *ret_succ) {
        const struct health_pending *p = &h->pending;
        uint64_t due_us = request_due_us(e, h);
        const struct exchange_peer *s;

        if (p->class == VRRP_HEALTHY || p->checks == 0) {
                clear_request(e);
                return EVIDENCE_NOTHING;
        }
        if (now_us < due_us) {
                clear_request(e);
                e->deadline_us = due_us;
                return EVIDENCE_NOTHING;
        }
        if (e->nonce == 0 || now_us >= e->asked_us + e->params.again_us || p->checks & ~e->asked)
                return ask(e, h, now_us);
        e->deadline_us = e->asked_us + e->params.again_us;
        if (!(s = successor(e, h, x, now_us)))
                return EVIDENCE_NOTHING;
        if (e->fit_us == VRRP_NEVER)
                e->fit_us = now_us;
        if (now_us >= e->fit_us + e->params.gather_us || all_answered(e, x, now_us)) {
                *ret_succ = s->id;
                clear_request(e);
                return EVIDENCE_GIVE_UP;
        }
        if (e->fit_us + e->params.gather_us < e->deadline_us)
                e->deadline_us = e->fit_us + e->params.gather_us;
        return EVIDENCE_NOTHING;
}
