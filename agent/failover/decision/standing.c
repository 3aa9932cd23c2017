#include "agent/failover/decision/standing.h"
#include "agent/failover/decision/since.h"
#include <sys/param.h>

#define SEC(n)     ((uint64_t)(n)*1000000)
#define RECENT_US  SEC(5)
#define PENALTY_US SEC(30) /* four times as long after each further failure */
enum { STEPS_MAX = 5, BUSY_ANSWERS = 3 /* a single delayed answer may include a TLS handshake */ };

static bool is_recent(uint64_t at_us, uint64_t now_us) {
        return is_within(at_us, RECENT_US, now_us);
}

/* ---- the local checks ---- */

static bool is_slow(const struct health *h, enum health_check c, uint32_t took_us) {
        return took_us >= h->params.timeout_us[c] / 2;
}

void standing_result(struct standing *s, const struct health *h, enum health_check c,
                     const struct health_result *r, uint64_t now_us) {
        const bool works = r->outcome == HEALTH_OK || r->impact != HEALTH_MAJOR;
        const bool answers = works || (c == HEALTH_API_SERVER && r->outcome == HEALTH_ERROR);

        if (r->outcome != HEALTH_OK)
                s->impact[c] = c > HEALTH_ETCD || r->outcome == HEALTH_UNKNOWN ? HEALTH_MINOR : r->impact;
        if (answers && c <= HEALTH_ETCD && (is_slow(h, c, r->took_us) || h->item[c].last == HEALTH_TIMEOUT))
                s->slow_us = now_us;
        if (c != HEALTH_API_SERVER || r->outcome == HEALTH_TIMEOUT)
                return;
        s->rejects = !works;
        s->status = r->status;
        if (answers) /* an idle server needs far less than a tenth of the timeout */
                s->delayed = s->delayed << 1 | (r->took_us >= h->params.timeout_us[c] / 10);
}

static bool is_busy(const struct standing *s, const struct health *h) {
        unsigned n = 0;

        for (uint64_t rest = s->delayed; rest; rest &= rest - 1)
                n++;
        return n >= BUSY_ANSWERS && h->item[HEALTH_API_SERVER].last == HEALTH_TIMEOUT;
}

bool standing_is_overloaded(const struct standing *s, const struct health *h, enum takeover_answer failure,
                            uint64_t now_us) {
        return failure < TAKEOVER_ANSWER_REFUSED && (is_recent(s->slow_us, now_us) || is_busy(s, h));
}

static bool fails_now(const struct health *h, enum health_check c) {
        return h->params.enabled[c] && h->item[c].last != HEALTH_OK && h->item[c].last != HEALTH_MARGINAL;
}

bool standing_is_unexplained(const struct standing *s, const struct health *h) {
        for (enum health_check c = 0; c <= HEALTH_ETCD; c++)
                if (fails_now(h, c) && s->impact[c] == HEALTH_MAJOR && !s->view.node_ip.works)
                        return false;
        return s->view.own.unusable;
}

/* ---- the clients' view, and the penalty ---- */

static uint64_t penalty_us(uint64_t first_us, unsigned count) {
        return first_us << 2 * (MIN(MAX(count, 1U), (unsigned)STEPS_MAX) - 1);
}

void standing_view(struct standing *s, const struct takeover_view *view, uint64_t now_us) {
        if (view->holder != s->view.holder)
                s->vip_works_since_us = 0;
        if (view->holds != s->view.holds)
                s->unusable_since_us = s->works_since_us = 0;
        s->view = *view;
        track(&s->holds_since_us, view->holds, now_us);
        track(&s->unusable_since_us, view->own.unusable, now_us);
        track(&s->works_since_us, view->own.works, now_us);
        track(&s->vip_works_since_us, view->vip_works, now_us);
        s->has_served = has_lasted(s->holds_since_us, HEALTH_RECOVERY_US, now_us) &&
                        (s->has_served || view->vip_works);

        /* A fault that shows on a backup needs no penalty, because its end will show too. */
        if (!view->holds && view->own.unusable && s->suspect && !is_recent(s->slow_us, now_us)) {
                s->suspect = false;
                s->failures--;
        }
        if (!view->holds && has_lasted(s->unusable_since_us, RECENT_US, now_us))
                s->fruitless = 0;
        if (!has_lasted(s->vip_works_since_us, HEALTH_RECOVERY_US, now_us))
                return;
        s->fruitless = 0;
        if (view->holds)
                s->failures = 0;
        if (view->holds || has_lasted(s->lost_us, penalty_us(PENALTY_US, s->failures), now_us))
                s->suspect = false;
}

void standing_lost(struct standing *s, const struct health *h, uint64_t now_us) {
        s->lost_us = now_us;
        if (s->timeouts)
                s->timed_out_us = now_us;
        s->suspect = s->view.holds && standing_is_unexplained(s, h);
        s->failures += s->suspect;
        s->fruitless += s->view.holds && s->facts.rank < RANK_DOWN && (s->suspect || !s->has_served);
}

bool standing_has_recovered(const struct standing *s, uint64_t now_us) {
        return !s->suspect && has_lasted(s->works_since_us, HEALTH_RECOVERY_US, now_us);
}

/* Tells whether the VIP has already failed here as it now does on its holder. One hang may be a coincidence.
 */
static bool is_futile(const struct standing *s, uint64_t now_us) {
        if (s->view.holds || has_lasted(s->lost_us, penalty_us(HEALTH_MOVES_WINDOW_US, s->fruitless), now_us))
                return false;
        return s->fruitless > 1 || (s->fruitless && s->suspect && !s->view.holder_fails);
}

/* ---- this master's rank and its causes ---- */

/* A holder serves until the members fail to use it. A backup has to show that it does. */
static enum rank rank_with_fault(const struct standing *s) {
        return s->view.holds || s->view.own.works ? RANK_IMPAIRED : RANK_DOUBTFUL;
}

static enum rank rank_by_check(const struct standing *s, const struct health *h, enum health_check c) {
        const struct health_item *i = &h->item[c];

        if (!h->params.enabled[c] || i->class == VRRP_HEALTHY)
                return RANK_GOOD;
        if (i->class == VRRP_FAILED)
                return i->fault == HEALTH_REFUSED ? RANK_DOWN : RANK_BARRED;
        if (!i->known || s->impact[c] != HEALTH_MAJOR)
                return RANK_IMPAIRED;
        /* The members' requests are anonymous, so they may succeed where all others are rejected. */
        return c == HEALTH_API_SERVER && s->rejects ? RANK_DOUBTFUL : rank_with_fault(s);
}

static enum rank rank_by_view(const struct standing *s, const struct health *h, uint64_t now_us) {
        if (s->view.own.unusable || is_futile(s, now_us))
                return RANK_NOT_SERVING;
        if (!h->unusable)
                return RANK_GOOD;
        return s->failures > 1 && !s->view.holds ? RANK_DOUBTFUL : rank_with_fault(s);
}

static void add_cause(struct decision_facts *f, enum cause cause, uint64_t since_us) {
        if (!f->since_us[cause] || since_us < f->since_us[cause])
                f->since_us[cause] = since_us;
}

static void add_check(struct standing *s, const struct health *h, enum health_check c) {
        const struct health_item *i = &h->item[c];

        /* A successor for a master that may not serve can have the same minor fault. */
        if (s->impact[c] != HEALTH_MAJOR && s->facts.rank > RANK_IMPAIRED)
                return;
        s->failing |= 1U << c;
        s->timeouts |= (unsigned)(i->last == HEALTH_TIMEOUT) << c;
        if (i->class == VRRP_FAILED) {
                add_cause(&s->facts, CAUSE_CRASH, i->changed_us);
        } else if (s->impact[c] != HEALTH_MAJOR) {
                add_cause(&s->facts, s->impact[c] == HEALTH_KMS ? CAUSE_KMS : CAUSE_MINOR, i->changed_us);
        } else if (c == HEALTH_API_SERVER && is_busy(s, h)) {
                add_cause(&s->facts, CAUSE_BUSY_HANG, i->bad_since_us);
                add_cause(&s->facts, CAUSE_STALLS, i->changed_us);
        } else {
                add_cause(&s->facts, i->last == HEALTH_TIMEOUT ? CAUSE_HANG : CAUSE_ERROR, i->changed_us);
        }
}

static void add_view(struct standing *s, const struct health *h, uint64_t now_us) {
        const enum takeover_answer answer = s->view.own.cause;
        enum cause cause = answer == TAKEOVER_ANSWER_TIMEOUT ? CAUSE_DROPS : CAUSE_REJECTS;

        if (standing_is_overloaded(s, h, answer, now_us))
                return;
        if (answer <= TAKEOVER_ANSWER_NOT_READY && s->view.fails_itself)
                cause = CAUSE_NOT_READY;
        if (h->holds)
                add_cause(&s->facts, cause, s->unusable_since_us);
        else if (!h->unusable && standing_is_unexplained(s, h))
                add_cause(&s->facts, CAUSE_UNUSABLE_BACKUP, s->unusable_since_us);
}

static void update_causes(struct standing *s, const struct health *h, uint64_t now_us) {
        struct decision_facts *f = &s->facts;
        /* If the holder serves, and has published its fault, vip.preempt and vip.preemptDelay apply. */
        const bool decides = h->holds && f->rank < RANK_BARRED && (h->withheld || f->rank > RANK_IMPAIRED);

        for (enum cause cause = 0; cause < CAUSE_LASTING; cause++)
                f->since_us[cause] = 0;
        track(&f->since_us[CAUSE_LASTING], decides && f->rank > RANK_IMPAIRED, now_us);
        s->failing = s->timeouts = 0;
        for (enum health_check c = 0; decides && c < HEALTH_CHECKS; c++)
                if (h->item[c].class != VRRP_HEALTHY && fails_now(h, c))
                        add_check(s, h, c);
        if (s->view.own.unusable)
                add_view(s, h, now_us);
}

/* Tells whether the timeouts have returned with the VIP. Only the members' requests can then move it. */
static bool load_follows_vip(const struct standing *s, const struct health *h) {
        return h->repeated && s->view.holds && s->timed_out_us && s->timeouts >> HEALTH_API_SERVER & 1 &&
               h->item[HEALTH_API_SERVER].changed_us < s->timed_out_us + HEALTH_MOVES_WINDOW_US;
}

/* ---- the candidates ---- */

static bool passes_check(const struct exchange_peer *p, enum health_check c) {
        const struct exchange_check *k = &p->answer.check[c];
        const bool is_minor =
                k->last == HEALTH_ERROR && k->class != VRRP_HEALTHY && p->report.rank == RANK_IMPAIRED;

        return k->enabled && k->fresh && (k->last == HEALTH_OK || k->last == HEALTH_MARGINAL || is_minor);
}

static bool passes(const struct standing *s, const struct health *h, const struct exchange_peer *p) {
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++) {
                if (s->failing >> c & 1 && !passes_check(p, c))
                        return false;
                if (s->timeouts >> c & 1 && is_slow(h, c, p->answer.check[c].took_us))
                        return false;
        }
        return true;
}

static void update_candidate(struct standing *s, size_t i, const struct exchange_peer *p, uint64_t now_us) {
        const struct takeover_votes votes = takeover_view_of(&s->view, p->id);
        struct candidate *c = &s->facts.candidates[i];
        bool better;

        if (c->id != p->id)
                *c = (struct candidate){ .id = p->id };
        c->class = p->report.class;
        c->priority = p->report.priority;
        c->rank = MAX(p->report.rank, votes.unusable ? RANK_NOT_SERVING : RANK_GOOD);
        if (!exchange_fresh(p, now_us) || p->report.standby || p->report.witness)
                c->rank = RANK_BARRED;
        better = c->rank < s->facts.rank;
        if (votes.works && c->rank < RANK_NOT_SERVING)
                s->worked_us[i] = better ? now_us : 0;
        track(&c->since_us[PROOF_NONE], better, now_us);
        track(&c->since_us[PROOF_CHECKS], better, now_us);
        track(&c->since_us[PROOF_QUICK], better && votes.quick, now_us);
        track(&c->since_us[PROOF_WORKS], is_recent(s->worked_us[i], now_us), now_us);
}

void standing_update(struct standing *s, const struct health *h, const struct exchange *x, uint64_t nonce,
                     uint64_t now_us) {
        struct decision_facts *f = &s->facts;

        f->rank = rank_by_view(s, h, now_us);
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                f->rank = MAX(f->rank, rank_by_check(s, h, c));
        update_causes(s, h, now_us);
        f->repeated = h->repeated;
        f->damped_until_us = h->rest_until_us;
        f->load_follows = load_follows_vip(s, h);
        f->came_with_vip =
                s->view.holds && !s->has_served && h->item[HEALTH_API_SERVER].last == HEALTH_TIMEOUT;
        f->n = x->n;
        for (size_t i = 0; i < x->n; i++) {
                update_candidate(s, i, &x->peer[i], now_us);
                f->candidates[i].checks = CHECKS_AWAITED;
                if (nonce && x->peer[i].answers == nonce)
                        f->candidates[i].checks = passes(s, h, &x->peer[i]) ? CHECKS_PASS : CHECKS_FAIL;
        }
}
