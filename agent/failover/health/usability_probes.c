#include "agent/failover/health/usability_probes.h"
#include <assert.h>

enum {
        HOLDER_US = 2 * TAKEOVER_ROUND_US,
        ROUTINE_US = 10 * TAKEOVER_ROUND_US, /* an unusable backup must be failed within 20 s */
        OWN_US = 5 * TAKEOVER_ROUND_US,      /* pods must leave a backup without etcd within 20 s */
        JITTER_US = 30000,                   /* of the rounds */
        RECENT_US = 2 * TAKEOVER_ROUND_US,
};

static uint64_t quick_us(const struct usability_probes *p) {
        return p->timeout_us / 3;
}

/* Reports a timeout in the round before it happens, instead of the round after. */
static uint64_t overdue_us(const struct usability_probes *p) {
        return (uint64_t)p->timeout_us * 3 / 4;
}

static bool reports_trouble(const struct takeover *t, size_t observer) {
        const struct takeover_member *m = &t->members[observer];

        if (m->reachable && (m->ailing || m->report.answers.vip >= TAKEOVER_ANSWER_LATE))
                return true;
        for (size_t node = 0; node < t->list.n; node++)
                if (takeover_answer_fails(takeover_answer(t, observer, node, TAKEOVER_BY_NODE_IP)))
                        return true;
        return false;
}

static bool is_alert(const struct takeover *t) {
        for (size_t i = 0; i < t->list.n; i++)
                if (reports_trouble(t, i))
                        return true;
        return false;
}

/* Tells whether the other members are reachable, but none of them probes. */
static bool probes_alone(const struct takeover *t, size_t self) {
        bool has_peer = false;

        for (size_t i = 0; i < t->list.n; i++) {
                if (i == self || !t->members[i].reachable)
                        continue;
                if (t->members[i].report.answers.present)
                        return false;
                has_peer = true;
        }
        return has_peer;
}

static bool requests_vip(const struct usability_probes *p) {
        return p->reaches_vip && p->balancer == BALANCER_NONE;
}

/* A server that its own machine cannot connect to is left to the health checks, unless it has the VIP. */
static bool is_wanted(const struct takeover *t, size_t self, size_t target) {
        const size_t node = target == USABILITY_VIP ? takeover_index(t, t->holder) : target;

        if (node >= t->list.n || !t->members[node].reachable)
                return false;
        return target == USABILITY_VIP ? node != self : t->members[node].report.ports[TAKEOVER_API] != 0;
}

/* Tells whether this is the probe by which this member judges the holder. */
static bool watches_holder(const struct usability_probes *p, const struct takeover *t, size_t self,
                           size_t target) {
        if (target == USABILITY_VIP)
                return requests_vip(p);
        if (t->list.v[target].id != t->holder)
                return false;
        return target == self ? probes_alone(t, self) : !requests_vip(p);
}

/* A leader of etcd that loses large packets stops all writes. If it has the VIP, that probe shows it. */
static bool watches_leader(const struct takeover *t, size_t target) {
        return target != USABILITY_VIP && t->members[target].report.roles.leads &&
               t->list.v[target].id != t->holder;
}

static uint64_t calm_interval_us(const struct usability_probes *p, const struct takeover *t, size_t self,
                                 size_t target) {
        if (watches_holder(p, t, self, target))
                return HOLDER_US;
        if (target == self)
                return OWN_US;
        return watches_leader(t, target) ? HOLDER_US : ROUTINE_US;
}

static bool is_due(const struct usability_probe *probe, uint64_t interval_us, uint64_t now_us) {
        if (probe->pending)
                return false;
        return !probe->started_us || now_us + JITTER_US >= probe->started_us + interval_us;
}

struct usability_actions usability_probes_step(struct usability_probes *p, const struct takeover *t,
                                               size_t self, uint64_t now_us) {
        const bool alert = is_alert(t), moved = p->holder != t->holder;
        struct usability_actions actions = { 0 };

        p->holder = t->holder;
        if (moved && p->balancer == BALANCER_FAILS)
                p->balancer = BALANCER_ACCEPTS;
        for (size_t target = 0; target < USABILITY_TARGETS; target++) {
                struct usability_probe *probe = &p->v[target];
                const bool wanted = is_wanted(t, self, target) &&
                                    (target != USABILITY_VIP || p->balancer == BALANCER_NONE);

                if (probe->started_us && (!wanted || (target == USABILITY_VIP && moved))) {
                        *probe = (struct usability_probe){ 0 };
                        actions.reset |= 1U << target;
                }
                if (wanted &&
                    is_due(probe, alert ? TAKEOVER_ROUND_US : calm_interval_us(p, t, self, target), now_us)) {
                        probe->pending = true;
                        probe->started_us = now_us;
                        actions.start |= 1U << target;
                }
        }
        return actions;
}

void usability_probes_result(struct usability_probes *p, size_t target, enum takeover_answer answer,
                             uint64_t now_us) {
        struct usability_probe *probe = &p->v[target];
        const bool quick = answer == TAKEOVER_ANSWER_READY && now_us < probe->started_us + quick_us(p);

        assert(probe->pending);
        probe->pending = false;
        probe->answer = quick ? TAKEOVER_ANSWER_QUICK : answer;
        p->reaches_vip |= target == USABILITY_VIP && answer == TAKEOVER_ANSWER_READY;
}

/* Only an alert needs QUICK. Leaving it out at other times keeps a healthy member's report constant. */
static enum takeover_answer current_answer(const struct usability_probes *p, size_t target, bool alert,
                                           uint64_t now_us) {
        const struct usability_probe *probe = &p->v[target];
        const uint64_t age_us = now_us - probe->started_us;

        if (takeover_answer_fails(probe->answer))
                return probe->answer;
        if (probe->pending && age_us >= quick_us(p))
                return age_us >= overdue_us(p) ? TAKEOVER_ANSWER_TIMEOUT : TAKEOVER_ANSWER_LATE;
        if (probe->answer == TAKEOVER_ANSWER_QUICK && (!alert || age_us > RECENT_US))
                return TAKEOVER_ANSWER_READY;
        return probe->answer;
}

struct takeover_answers usability_probes_answers(const struct usability_probes *p, const struct takeover *t,
                                                 uint64_t now_us) {
        struct takeover_answers a = { .present = true, .holder = p->holder };
        const size_t holder = takeover_index(t, p->holder);
        const bool alert = is_alert(t);

        for (size_t i = 0; i < t->list.n; i++) {
                const enum takeover_answer answer = current_answer(p, i, alert, now_us);

                if (answer != TAKEOVER_ANSWER_NONE)
                        a.nodes[a.n_nodes++] = (struct takeover_node_answer){ t->list.v[i].id, answer };
        }
        if (holder < t->list.n)
                a.vip = current_answer(p, requests_vip(p) ? USABILITY_VIP : holder, false, now_us);
        if (holder < t->list.n && p->reaches_vip && p->balancer == BALANCER_FAILS)
                a.vip = TAKEOVER_ANSWER_BROKEN;
        return a;
}
