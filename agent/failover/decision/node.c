#include "agent/failover/decision/node.h"
#include "agent/base/util/macros.h"
#include "agent/failover/decision/explanation.h"
#include "agent/failover/decision/since.h"
#include "agent/failover/health/evidence_clock.h"
#include <math.h>
#include <sys/param.h>

constexpr double NS_PER_S = 1e9;
enum { GATHER_US = 50000 };

/* Returns the corrected local time. */
static struct exchange_now now_of(const struct health_node *n, struct health_when w) {
        return (struct exchange_now){ .us = w.us,
                                      .clock_ns = w.system_ns + n->clock.correction_ns,
                                      .correction_ns = n->clock.correction_ns };
}

static bool holds_any(const uint8_t groups[EXCHANGE_GROUPS / 8]) {
        for (size_t i = 0; i < EXCHANGE_GROUPS / 8; i++)
                if (groups[i] != 0)
                        return true;
        return false;
}

static bool holds(const struct health_node *n, uint32_t group) {
        return group < EXCHANGE_GROUPS && n->self.owns[group / 8] >> group % 8 & 1;
}

static void fill_check(const struct health_node *n, enum health_check c, uint64_t now_us,
                       struct exchange_check *k) {
        const struct health_item *i = &n->health->item[c];
        uint64_t age_ms = i->last_us == VRRP_NEVER ? 0 : (now_us - i->last_us) / 1000;

        *k = (struct exchange_check){ .enabled = n->health->params.enabled[c],
                                      .class = health_check_class(n->health, c),
                                      .last = i->last,
                                      .serial = n->serial[c],
                                      .age_ms = age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX,
                                      .took_us = n->took_us[c] };
}

static struct exchange_report report_of(const struct health_node *n, uint64_t now_us) {
        struct exchange_report r = { .class = n->health->published,
                                     .judged = n->health->class,
                                     .rank = n->standing.facts.rank,
                                     .priority = n->self.priority,
                                     .standby = n->self.standby,
                                     .witness = n->self.witness,
                                     .maintenance = n->self.maintenance,
                                     .space = n->self.space,
                                     .fault = n->health->fault,
                                     .gen = n->self.gen,
                                     .sends = n->self.sends,
                                     .n_accepts = n->self.n_accepts,
                                     .clock = n->clock };

        memcpy(r.accepts, n->self.accepts, sizeof r.accepts);
        memcpy(r.owns, n->self.owns, sizeof r.owns);
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                fill_check(n, c, now_us, &r.check[c]);
        memcpy(r.reason, n->health->reason, sizeof r.reason - 1);
        return r;
}

/* Returns true if a change must be reported immediately. Ignores values that change with every probe. */
static bool differs(const struct exchange_report *a, const struct exchange_report *b) {
        if (a->class != b->class || a->judged != b->judged || a->rank != b->rank ||
            a->standby != b->standby || a->maintenance != b->maintenance || a->priority != b->priority ||
            a->gen != b->gen || a->sends != b->sends || a->n_accepts != b->n_accepts ||
            memcmp(a->accepts, b->accepts, sizeof a->accepts) != 0 ||
            memcmp(a->owns, b->owns, sizeof a->owns) != 0 || a->clock.verdict != b->clock.verdict)
                return true;
        for (size_t i = 0; i < HEALTH_CHECKS; i++)
                if (a->check[i].last != b->check[i].last)
                        return true;
        return false;
}

/* Probes the clock right after it was set, but at most once a second. Returns true if it did. */
static bool probe_after_step(struct health_node *n, struct health_when when) {
        if (!n->health->params.enabled[HEALTH_CLOCK] ||
            is_within(n->stepped_us, EXCHANGE_EVERY_US, when.us) ||
            !exchange_was_stepped(&n->exchange, now_of(n, when)))
                return false;
        n->stepped_us = when.us;
        n->ops.probe(n->userdata, 1U << HEALTH_CLOCK);
        return true;
}

static void send_report(struct health_node *n, struct health_when when) {
        const bool stepped = probe_after_step(n, when);
        struct exchange_report r = report_of(n, when.us);

        if (when.us < n->report_us && !n->exchange.owes && !differs(&r, &n->told) && !stepped)
                return;
        n->told = r;
        n->report_us = when.us + EXCHANGE_EVERY_US;
        exchange_send_report(&n->exchange, &r, now_of(n, when));
}

/* Keeps a request for the candidates' checks current, for as long as the decision needs one. */
static void request_checks(struct health_node *n, bool needed, uint64_t now_us) {
        if (!needed) {
                n->nonce = 0;
                return;
        }
        if (!n->nonce || now_us >= n->asked_us + EXCHANGE_EVERY_US) {
                n->nonce = exchange_ask(&n->exchange, n->standing.failing);
                n->asked_us = now_us;
                n->standing.facts.gathered_us = now_us + GATHER_US;
        }
        n->deadline_us = MIN(n->deadline_us, n->asked_us + EXCHANGE_EVERY_US);
}

/* Puts the decision into the reason of the health status. A short failure of the VIP is not worth a message.
 */
static void explain(struct health_node *n, const struct decision *d, uint64_t now_us) {
        const struct standing *s = &n->standing;
        const bool lasts = s->view.holds && now_us >= s->unusable_since_us + HEALTH_RECOVERY_US;
        const bool has_recovered =
                !s->penalty.until_us && has_lasted(s->works_since_us, HEALTH_RECOVERY_US, now_us);
        const char *clients = "";
        char text[EXCHANGE_REASON];

        if ((d->successor || lasts) && standing_is_unexplained(s, n->health)) {
                explanation_clients(n, text);
                clients = text;
        } else if (n->health->unusable && !has_recovered) {
                clients = n->health->clients;
        }
        health_explain(n->health, clients, stay_words[d->reason].holder, now_us);
}

/* Returns the member to which this holder must hand the VIPs over, with the reason, or 0. */
static uint64_t decide(struct health_node *n, uint64_t now_us, char ret_reason[EXCHANGE_REASON]) {
        const enum vrrp_class before = n->health->published;
        struct standing *s = &n->standing;
        struct decision d;

        standing_update(s, n->health, &n->exchange, n->nonce, now_us);
        /* The handover is in progress, or the successor has failed to take the VIP. */
        if (is_within(s->lost_us, EXCHANGE_EVERY_US, now_us))
                return 0;
        d = decision_make(&s->facts, now_us);
        n->deadline_us = d.deadline_us;
        request_checks(n, d.reason == STAY_MEASURING, now_us);
        if (d.successor)
                explanation_move(n, d.cause, ret_reason);
        explain(n, &d, now_us);
        if (d.successor && n->health->holds)
                standing_lost(s, n->health, now_us);
        if (d.successor)
                health_concede(n->health, now_us);
        if (n->health->published != before)
                standing_update(s, n->health, &n->exchange, n->nonce, now_us);
        return n->health->holds ? d.successor : 0;
}

/* Makes a vacant VIP and a preemption follow the ranks and the penalty too. */
static enum vrrp_class election_class(const struct standing *s, const struct health *h) {
        if (s->facts.rank >= (h->holds ? RANK_DOWN : RANK_MAY_NOT_SERVE))
                return VRRP_FAILED;
        if (h->holds)
                return MIN(h->published, VRRP_DEGRADED);
        return MAX(h->published, s->penalty.until_us ? VRRP_DEGRADED : VRRP_HEALTHY);
}

static void update_election(struct health_node *n) {
        const enum vrrp_class before = n->election;

        n->election = election_class(&n->standing, n->health);
        if (n->election != before && n->ops.election_changed)
                n->ops.election_changed(n->userdata);
}

/* Runs after every event: acts on its consequences, reports to the peers, and sets the next deadline. */
static void after_event(struct health_node *n, enum vrrp_class from, struct health_when when) {
        char reason[EXCHANGE_REASON];
        uint64_t successor = 0;

        n->deadline_us = VRRP_NEVER;
        if (n->joined)
                successor = decide(n, when.us, reason);
        if (n->health->published != from)
                n->ops.published(n->userdata, from, n->health->published, n->health->reason);
        /* First, because a router whose class becomes "failed" chooses a successor by itself. */
        if (successor)
                n->ops.give_up(n->userdata, 0, successor, reason);
        update_election(n);
        if (n->joined) {
                send_report(n, when);
                n->deadline_us = MIN(n->deadline_us, n->report_us);
        }
        n->deadline_us = MIN(n->deadline_us, n->health->deadline_us);
}

void health_node_init(struct health_node *n, struct health *health, const struct health_params *p,
                      const struct health_node_ops *ops, void *userdata, struct health_when when) {
        *n = (struct health_node){ .health = health, .ops = *ops, .userdata = userdata };
        n->clock = (struct exchange_clock){ .verdict = CLOCK_UNKNOWN, .distance_us = EXCHANGE_DISTANCE_NONE };
        n->clock_distance_s = INFINITY;
        health_init(n->health, p, when.us);
        n->election = n->health->published;
        n->deadline_us = n->health->deadline_us;
}

static void on_send(void *userdata, uint64_t dst, const uint8_t *body, size_t size) {
        struct health_node *n = userdata;

        n->ops.send(n->userdata, dst, body, size);
}

static void on_measure(void *userdata, unsigned checks) {
        struct health_node *n = userdata;

        n->ops.probe(n->userdata, checks);
}

static enum exchange_moved move_here(struct health_node *n, uint32_t group, uint64_t member, bool force,
                                     uint64_t now_us) {
        const struct candidate *to;

        if (!holds(n, group))
                return EXCHANGE_MOVED_NOT_ACTIVE;
        if (member == n->exchange.self)
                return EXCHANGE_MOVED_DONE;
        standing_update(&n->standing, n->health, &n->exchange, n->nonce, now_us);
        if (!(to = decision_target(&n->standing.facts, member, force)))
                return EXCHANGE_MOVED_UNFIT;
        return n->ops.give_up(n->userdata, group, to->id, "moved by the operator") < 0
                       ? EXCHANGE_MOVED_NOT_ACTIVE
                       : EXCHANGE_MOVED_DONE;
}

static enum exchange_moved on_move(void *userdata, uint32_t group, uint64_t member, bool force,
                                   uint64_t now_us) {
        return move_here(userdata, group, member, force, now_us);
}

static void on_moved(void *userdata, uint64_t nonce, enum exchange_moved result) {
        struct health_node *n = userdata;

        if (n->ops.moved)
                n->ops.moved(n->userdata, nonce, result);
}

void health_node_join(struct health_node *n, uint64_t id, uint64_t seed, struct health_when when) {
        static const struct exchange_ops ops = {
                .send = on_send, .measure = on_measure, .move = on_move, .moved = on_moved
        };
        enum vrrp_class from = n->health->published;

        exchange_init(&n->exchange, id, seed, &ops, n);
        n->joined = true;
        n->report_us = when.us;
        health_gate(n->health, holds_any(n->self.owns), when.us);
        after_event(n, from, when);
}

/* The root distance is the error bound minus the correction. Without a time source, the error is
 * unbounded. */
void health_node_clock(struct health_node *n, const struct clock_state *s) {
        bool bound = s->verdict == CLOCK_GOOD || s->verdict == CLOCK_OFFSET;
        double distance_s = s->error_bound - fabs(s->correction), us = distance_s * 1e6;

        n->clock.verdict = s->verdict;
        n->clock_orphan = s->orphan;
        n->clock.correction_ns = (int64_t)(s->correction * NS_PER_S);
        n->clock_distance_s = bound ? distance_s : INFINITY;
        n->clock.distance_us = !bound || us >= UINT32_MAX ? EXCHANGE_DISTANCE_NONE
                               : us > 0                   ? (uint32_t)us
                                                          : 0;
}

static enum health_outcome judge_clock(const struct health_node *n, const struct health_result *r,
                                       struct health_when when, char detail[HEALTH_REASON]) {
        struct evidence_clock own = { .verdict = n->clock.verdict,
                                      .orphan = n->clock_orphan,
                                      .correction_s = (double)n->clock.correction_ns / NS_PER_S,
                                      .distance_s = n->clock_distance_s };
        struct evidence_clock peers[EXCHANGE_PEERS];
        size_t k = evidence_clocks(&n->exchange, now_of(n, when), peers);

        return evidence_clock(&own, r, peers, k, n->health->params.max_offset_s, detail);
}

void health_node_result(struct health_node *n, enum health_check c, const struct health_result *r,
                        struct health_when when) {
        enum vrrp_class from = n->health->published;
        struct health_result judged = *r;
        char text[HEALTH_REASON];

        if (c == HEALTH_CLOCK && n->joined) {
                judged.outcome = judge_clock(n, r, when, text);
                judged.detail = text;
        }
        standing_result(&n->standing, n->health, c, &judged, when.us);
        n->serial[c]++;
        n->took_us[c] = r->took_us;
        health_report(n->health, c, judged.outcome, judged.fault, judged.detail, when.us);
        after_event(n, from, when);
        if (n->joined) {
                struct exchange_report own = report_of(n, when.us);

                exchange_measured(&n->exchange, c, r->started_us, &own, now_of(n, when));
        }
}

static bool is_ailing(const struct exchange_report *r) {
        for (enum health_check c = 0; c <= HEALTH_ETCD; c++)
                if (r->check[c].enabled && r->check[c].class == VRRP_DEGRADED)
                        return true;
        return false;
}

/* Counts a failover between two other masters, so that the cooldown also grows if the VIP visits all in turn.
 */
static void follow_holder(struct health_node *n, uint64_t holder, uint64_t now_us) {
        const struct exchange_peer *former = exchange_find(&n->exchange, n->holder);
        const struct exchange_peer *next = exchange_find(&n->exchange, holder);

        if (former && next && former->report.rank > next->report.rank)
                health_moved(n->health, now_us);
        if (holder)
                n->holder = holder;
}

void health_node_view(struct health_node *n, struct takeover *t, struct health_when when) {
        const size_t self = takeover_index(t, n->exchange.self);
        struct takeover_view view;

        for (size_t i = 0; i < t->list.n; i++) {
                const struct exchange_peer *p = exchange_find(&n->exchange, t->list.v[i].id);

                t->members[i].ailing = i == self ? is_ailing(&n->told) : p && is_ailing(&p->report);
        }
        if (self == t->list.n || !n->health->params.enabled[HEALTH_API_SERVER])
                return;
        follow_holder(n, t->holder, when.us);
        t->rests = when.us < n->health->rest_until_us;
        takeover_view(t, self, &view);
        /* The answers are outdated when a server that was down listens again. */
        if (n->health->item[HEALTH_API_SERVER].last == HEALTH_REFUSED)
                view.own.unusable = false;
        standing_view(&n->standing, n->health, &view, when.us);
        after_event(n, n->health->published, when);
}

/* Returns true if the VIP moved for health reasons: this node released it while unhealthy, or took it over
 * from a less healthy node. */
static bool is_health_move(const struct health_node *n, bool had, bool has, uint64_t now_us) {
        if (had && !has)
                return n->health->published != VRRP_HEALTHY;
        for (size_t i = 0; i < n->exchange.n && has && !had; i++) {
                const struct exchange_peer *p = &n->exchange.peer[i];

                if (p->owned_us != 0 && now_us - p->owned_us < EXCHANGE_FRESH_US &&
                    p->report.rank > n->standing.facts.rank)
                        return true;
        }
        return false;
}

void health_node_self(struct health_node *n, const struct health_self *self, struct health_when when) {
        bool had = holds_any(n->self.owns), has = holds_any(self->owns);
        enum vrrp_class from = n->health->published;

        n->self = *self;
        if (n->joined && had != has) {
                if (is_health_move(n, had, has, when.us))
                        health_moved(n->health, when.us);
                health_gate(n->health, has, when.us);
        }
        after_event(n, from, when);
}

void health_node_list(struct health_node *n, const struct vrrp_list *list) {
        if (n->joined)
                exchange_set_list(&n->exchange, list);
}

void health_node_verified(struct health_node *n, uint64_t id, struct health_when when) {
        if (!n->joined)
                return;
        exchange_verified(&n->exchange, id);
        after_event(n, n->health->published, when);
}

void health_node_receive(struct health_node *n, uint64_t src, const uint8_t *body, size_t size,
                         struct health_when when) {
        if (!n->joined)
                return;
        exchange_receive(&n->exchange, src, body, size, now_of(n, when));
        after_event(n, n->health->published, when);
}

void health_node_tick(struct health_node *n, struct health_when when) {
        enum vrrp_class from = n->health->published;

        health_tick(n->health, when.us);
        after_event(n, from, when);
}

uint64_t health_node_move(struct health_node *n, uint32_t group, uint64_t member, bool force,
                          struct health_when when, enum exchange_moved *ret) {
        if (!n->joined || holds(n, group)) {
                *ret = move_here(n, group, member, force, when.us);
                return 0;
        }
        return exchange_move(&n->exchange, group, member, force);
}
