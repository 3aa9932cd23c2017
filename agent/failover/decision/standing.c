#include "agent/failover/decision/standing.h"
#include "agent/failover/decision/since.h"
#include <sys/param.h>

enum { BUSY_ANSWERS = 3 }; /* a single delayed answer may include a TLS handshake */

/* ---- the local checks ---- */

static bool affects_clients(enum health_check c) {
        return c == HEALTH_API_SERVER || c == HEALTH_ETCD;
}

static bool times_out(const struct health *h, enum health_check c) {
        return h->item[c].last == HEALTH_TIMEOUT;
}

static bool is_slow(const struct health *h, enum health_check c, uint32_t took_us) {
        return took_us >= h->params.timeout_us[c] / 2;
}

void standing_result(struct standing *s, const struct health *h, enum health_check c,
                     const struct health_result *r, uint64_t now_us) {
        const bool works = r->outcome == HEALTH_OK || r->impact != HEALTH_MAJOR;
        const bool answers = works || (c == HEALTH_API_SERVER && r->outcome == HEALTH_ERROR);

        assert(c < HEALTH_CHECKS && r->outcome < HEALTH_OUTCOMES);
        if (r->outcome != HEALTH_OK)
                s->impact[c] = affects_clients(c) && r->outcome != HEALTH_UNKNOWN ? r->impact : HEALTH_MINOR;
        if (answers && affects_clients(c) && (is_slow(h, c, r->took_us) || times_out(h, c)))
                s->slow_us = now_us;
        if (c != HEALTH_API_SERVER || r->outcome == HEALTH_TIMEOUT)
                return;
        s->rejects = !works;
        s->status = r->status;
        if (answers) /* an idle server needs far less than a tenth of the timeout */
                s->delayed = s->delayed << 1 | (r->took_us >= h->params.timeout_us[c] / 10);
}

static bool is_busy(const struct standing *s, const struct health *h) {
        return times_out(h, HEALTH_API_SERVER) && __builtin_popcountll(s->delayed) >= BUSY_ANSWERS;
}

bool standing_is_overloaded(const struct standing *s, const struct health *h, enum takeover_answer failure,
                            uint64_t now_us) {
        return takeover_load_can_cause(failure) &&
               (is_within(s->slow_us, RECENT_US, now_us) || is_busy(s, h));
}

static bool fails_now(const struct health *h, enum health_check c) {
        return h->params.enabled[c] && h->item[c].last != HEALTH_OK && h->item[c].last != HEALTH_MARGINAL;
}

enum health_check standing_explaining_check(const struct standing *s, const struct health *h) {
        for (enum health_check c = 0; affects_clients(c); c++)
                if (fails_now(h, c) && s->impact[c] == HEALTH_MAJOR && !s->view.node_ip.works)
                        return c;
        return HEALTH_CHECKS;
}

bool standing_is_unexplained(const struct standing *s, const struct health *h) {
        return s->view.own.unusable && standing_explaining_check(s, h) == HEALTH_CHECKS;
}

/* ---- the clients' view, and the penalty ---- */

static void review_penalty(struct standing *s, const struct health *h, bool vip_works, uint64_t now_us) {
        const bool had_load = times_out(h, HEALTH_API_SERVER) || is_within(s->slow_us, RECENT_US, now_us);

        /* A fault that shows on a backup needs no penalty, because its end will show too. */
        if (!s->view.holds && s->view.own.unusable && !had_load)
                s->penalty.until_us = 0;
        if (vip_works && s->penalty.until_us && now_us >= s->penalty.until_us) {
                s->penalty.until_us = 0;
                s->penalty.count++;
        }
        if (vip_works && s->view.holds)
                s->penalty.until_us = s->penalty.count = 0;
}

void standing_view(struct standing *s, const struct health *h, const struct takeover_view *view,
                   uint64_t now_us) {
        bool vip_works;

        assert(!view->own.unusable || (!view->own.works && takeover_answer_fails(view->own.cause)));
        if (view->holder != s->view.holder)
                s->vip_works_since_us = 0;
        if (view->holds != s->view.holds)
                s->unusable_since_us = s->works_since_us = 0;
        s->view = *view;
        track(&s->unusable_since_us, view->own.unusable, now_us);
        track(&s->works_since_us, view->own.works, now_us);
        track(&s->vip_works_since_us, view->vip_works, now_us);
        vip_works = has_lasted(s->vip_works_since_us, HEALTH_RECOVERY_US, now_us);
        s->has_served = view->holds && (s->has_served || vip_works);
        review_penalty(s, h, vip_works, now_us);
}

void standing_lost(struct standing *s, const struct health *h, uint64_t now_us) {
        const bool load_stops_it = h->repeated && !s->has_served && times_out(h, HEALTH_API_SERVER);
        const bool has_penalty = s->view.holds && (load_stops_it || standing_is_unexplained(s, h));

        assert(h->holds && s->facts.rank != RANK_GOOD);
        s->lost_us = now_us;
        if (times_out(h, HEALTH_API_SERVER))
                s->timed_out_us = now_us;
        s->penalty.until_us = has_penalty ? now_us + backoff_us(PENALTY_US, s->penalty.count) : 0;
}

/* ---- this master's rank and its causes ---- */

/* A holder serves until the members fail to use it. A backup has to show that it does. */
static enum rank rank_with_fault(const struct standing *s) {
        return s->view.holds || s->view.own.works ? RANK_IMPAIRED : RANK_MAY_NOT_SERVE;
}

enum rank standing_check_rank(const struct standing *s, const struct health *h, enum health_check c) {
        const struct health_item *i = &h->item[c];

        if (!h->params.enabled[c] || i->class == VRRP_HEALTHY)
                return RANK_GOOD;
        if (i->class == VRRP_FAILED)
                return i->fault == HEALTH_REFUSED ? RANK_DOWN : RANK_NOT_ELIGIBLE;
        if (!i->known || s->impact[c] != HEALTH_MAJOR)
                return RANK_IMPAIRED;
        /* The members' requests are anonymous, so they may succeed where all others are rejected. */
        return c == HEALTH_API_SERVER && s->rejects ? RANK_MAY_NOT_SERVE : rank_with_fault(s);
}

static enum rank rank_by_view(const struct standing *s, const struct health *h) {
        if (s->view.own.unusable)
                return RANK_NOT_SERVING;
        return h->unusable ? rank_with_fault(s) : RANK_GOOD;
}

static void add_cause(struct decision_facts *f, enum cause cause, uint64_t since_us) {
        if (!f->since_us[cause] || since_us < f->since_us[cause])
                f->since_us[cause] = since_us;
}

static void add_check(struct standing *s, const struct health *h, enum health_check c) {
        const struct health_item *i = &h->item[c];

        /* A successor must pass every check in s->failing. If this master might not serve, omit its minor
         * faults, so that a successor which shares one of them is still accepted. */
        if (s->impact[c] != HEALTH_MAJOR && !rank_serves(s->facts.rank))
                return;
        s->failing |= 1U << c;
        if (i->class == VRRP_FAILED) {
                add_cause(&s->facts, CAUSE_CRASH, i->changed_us);
        } else if (s->impact[c] != HEALTH_MAJOR) {
                add_cause(&s->facts, s->impact[c] == HEALTH_KMS ? CAUSE_KMS : CAUSE_MINOR, i->changed_us);
        } else if (c == HEALTH_API_SERVER && is_busy(s, h)) {
                add_cause(&s->facts, CAUSE_BUSY_HANG, i->bad_since_us);
                add_cause(&s->facts, CAUSE_STALLS, i->changed_us);
        } else {
                add_cause(&s->facts, times_out(h, c) ? CAUSE_HANG : CAUSE_ERROR, i->changed_us);
        }
}

static void add_view(struct standing *s, const struct health *h, uint64_t now_us) {
        const enum takeover_answer answer = s->view.own.cause;
        const bool is_overloaded = standing_is_overloaded(s, h, answer, now_us);
        enum cause cause = answer == TAKEOVER_ANSWER_TIMEOUT ? CAUSE_DROPS : CAUSE_REJECTS;

        /* Load would cause relapses on one master after another. */
        if (!(is_overloaded && is_within(s->lost_us, HEALTH_MOVES_WINDOW_US, now_us)))
                add_cause(&s->facts, CAUSE_RELAPSES, s->unusable_since_us);
        if (h->holds && s->view.own.stuck)
                add_cause(&s->facts, CAUSE_STUCK, s->unusable_since_us);
        if (is_overloaded)
                return;
        if (takeover_etcd_can_cause(answer) && s->view.fails_itself)
                cause = CAUSE_NOT_READY;
        if (h->holds)
                add_cause(&s->facts, cause, s->unusable_since_us);
        else if (!h->unusable && standing_is_unexplained(s, h))
                add_cause(&s->facts, CAUSE_UNUSABLE_BACKUP, s->unusable_since_us);
}

static void update_causes(struct standing *s, const struct health *h, uint64_t now_us) {
        struct decision_facts *f = &s->facts;
        const bool is_steady = has_lasted(s->works_since_us, 2 * RECENT_US, now_us);
        /* If the holder serves, and has published its fault, vip.preempt and vip.preemptDelay apply. */
        const bool decides =
                h->holds && f->rank != RANK_NOT_ELIGIBLE && (h->withheld || !rank_serves(f->rank));

        for (enum cause cause = 0; cause < CAUSE_LASTING; cause++)
                f->since_us[cause] = 0;
        track(&f->since_us[CAUSE_LASTING], decides && !rank_serves(f->rank), now_us);
        s->failing = 0;
        for (enum health_check c = 0; decides && c < HEALTH_CHECKS; c++)
                if (h->item[c].class != VRRP_HEALTHY && fails_now(h, c))
                        add_check(s, h, c);
        if (s->view.own.unusable)
                add_view(s, h, now_us);
        if (!s->view.holds || is_steady || h->item[HEALTH_API_SERVER].fault == HEALTH_TIMEOUT)
                f->since_us[CAUSE_RELAPSES] = 0; /* for local timeouts, there is CAUSE_STALLS */
}

/* Tells whether the timeouts have returned with the VIP. Only the members' requests can then move it. */
static bool load_follows_vip(const struct standing *s, const struct health *h) {
        return h->repeated && s->view.holds && s->timed_out_us && times_out(h, HEALTH_API_SERVER) &&
               h->item[HEALTH_API_SERVER].changed_us < s->timed_out_us + HEALTH_MOVES_WINDOW_US;
}

/* ---- the candidates ---- */

static bool passes(const struct standing *s, const struct health *h, const struct exchange_peer *p) {
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++) {
                const struct exchange_check *k = &p->answer.check[c];
                const bool is_minor = k->last == HEALTH_ERROR && k->class != VRRP_HEALTHY &&
                                      p->report.rank == RANK_IMPAIRED;
                const bool is_good = k->last == HEALTH_OK || k->last == HEALTH_MARGINAL || is_minor;
                const bool is_in_time = !times_out(h, c) || !is_slow(h, c, k->took_us);

                if (s->failing >> c & 1 && !(k->enabled && k->fresh && is_good && is_in_time))
                        return false;
        }
        return true;
}

/* A fault that came with the VIP may follow it. The VIP then tries all masters in turn, at a limited rate. */
static void plan_retry(const struct standing *s, const struct health *h, uint64_t held_us,
                       struct candidate *c) {
        const bool came_with_vip = s->view.holds && !s->has_served && s->view.own.unusable;

        c->tried_us = came_with_vip && h->repeated ? held_us : 0;
        c->retry_us = 0;
        if (came_with_vip && times_out(h, HEALTH_API_SERVER))
                c->retry_us = h->rest_until_us;
        else if (came_with_vip && held_us && c->class == VRRP_FAILED && !s->view.node_ip.unusable)
                c->retry_us = held_us + PENALTY_US;
}

enum rank standing_peer_rank(const struct standing *s, const struct exchange_peer *p, uint64_t now_us) {
        if (!exchange_fresh(p, now_us) || p->report.standby || p->report.witness)
                return RANK_NOT_ELIGIBLE;
        return MAX(p->report.rank, takeover_view_of(&s->view, p->id).unusable ? RANK_NOT_SERVING : RANK_GOOD);
}

static void update_candidate(struct standing *s, size_t i, const struct exchange_peer *p, uint64_t now_us) {
        const struct takeover_votes votes = takeover_view_of(&s->view, p->id);
        struct candidate *c = &s->facts.candidates[i];
        /* A slow leader may pass a check by chance, although it causes this master's fault. */
        const bool is_cause = p->id == s->view.slow_leader && s->failing & 1U << HEALTH_ETCD;
        bool better;

        if (c->id != p->id)
                *c = (struct candidate){ .id = p->id };
        c->class = p->report.class;
        c->priority = p->report.priority;
        c->rank = standing_peer_rank(s, p, now_us);
        better = c->rank < s->facts.rank;
        if (votes.works && rank_may_serve(c->rank))
                s->worked_us[i] = better ? now_us : 0;
        track(&c->since_us[PROOF_NONE], better, now_us);
        track(&c->since_us[PROOF_CHECKS], better && !is_cause, now_us);
        track(&c->since_us[PROOF_QUICK], better && !is_cause && votes.quick, now_us);
        track(&c->since_us[PROOF_WORKS], is_within(s->worked_us[i], RECENT_US, now_us), now_us);
        track(&c->since_us[PROOF_STEADY], c->rank == RANK_GOOD && votes.works, now_us);
}

void standing_update(struct standing *s, const struct health *h, const struct exchange *x, uint64_t nonce,
                     uint64_t now_us) {
        struct decision_facts *f = &s->facts;

        f->rank = rank_by_view(s, h);
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                f->rank = MAX(f->rank, standing_check_rank(s, h, c));
        update_causes(s, h, now_us);
        f->damped_until_us = h->rest_until_us;
        f->load_follows = load_follows_vip(s, h);
        f->n = x->n;
        for (size_t i = 0; i < x->n; i++) {
                update_candidate(s, i, &x->peer[i], now_us);
                plan_retry(s, h, x->peer[i].owned_us, &f->candidates[i]);
                f->candidates[i].checks = CHECKS_AWAITED;
                if (nonce && x->peer[i].answers == nonce)
                        f->candidates[i].checks = passes(s, h, &x->peer[i]) ? CHECKS_PASS : CHECKS_FAIL;
        }
}
