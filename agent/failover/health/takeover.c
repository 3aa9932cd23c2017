#include "agent/failover/health/takeover.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

static const char *const kind_names[TAKEOVER_KINDS] = {
        [TAKEOVER_ETCD] = "etcdPort",
        [TAKEOVER_API] = "apiServerPort",
        [TAKEOVER_ELECTION] = "electionPort",
        [TAKEOVER_NOT_READY] = "apiServerNotReady",
        [TAKEOVER_OTHER_VIP] = "differentVIP",
        [TAKEOVER_UNUSABLE] = "apiServerUnusable",
        [TAKEOVER_VIP_UNUSABLE] = "vipUnusable",
};

const char *takeover_kind_name(enum takeover_kind kind) {
        return kind_names[kind];
}

enum takeover_kind takeover_kind_parse(const char *name) {
        enum takeover_kind kind = 0;

        while (kind < TAKEOVER_KINDS && strcmp(name, kind_names[kind]) != 0)
                kind++;
        return kind;
}

const char *takeover_failure_text(enum takeover_answer failure) {
        static const char *const texts[TAKEOVER_ANSWERS] = {
                [TAKEOVER_ANSWER_TIMEOUT] = "requests time out",
                [TAKEOVER_ANSWER_NOT_READY] = "/readyz fails",
                [TAKEOVER_ANSWER_BROKEN] = "the connection fails",
                [TAKEOVER_ANSWER_REFUSED] = "the connection is refused",
                [TAKEOVER_ANSWER_UNTRUSTED] = "its certificate is not valid for the endpoint",
        };

        assert(takeover_answer_fails(failure));
        return texts[failure];
}

size_t takeover_index(const struct takeover *t, uint64_t id) {
        const struct vrrp_list_member *m = vrrp_list_find(&t->list, id);

        return m ? (size_t)(m - t->list.v) : t->list.n;
}

const struct takeover_problem *takeover_find(const struct takeover_problems *all, enum takeover_kind kind) {
        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++)
                if (p->kind == kind)
                        return p;
        return NULL;
}

void takeover_store(struct takeover *t, uint64_t id, const struct takeover_report *report) {
        const size_t i = takeover_index(t, id);

        if (i == t->list.n)
                return;
        t->members[i].report = *report;
        t->members[i].routes = report->routes;
        t->members[i].fresh_rounds = TAKEOVER_FRESH_ROUNDS;
}

unsigned takeover_missing_routes(const struct takeover *t, size_t self) {
        unsigned usual = 0;

        for (unsigned route = TAKEOVER_ROUTE_IPV4; route <= TAKEOVER_ROUTE_IPV6; route <<= 1) {
                size_t n = 0;

                for (size_t i = 0; i < t->list.n; i++)
                        n += (t->members[i].routes & route) != 0;
                if (2 * n > t->list.n)
                        usual |= route;
        }
        return usual & ~(unsigned)t->members[self].routes;
}

static bool is_blocked(const struct takeover_report *report, uint64_t id, enum takeover_kind kind) {
        for (size_t i = 0; i < report->n_blocked; i++)
                if (report->blocked[i].id == id)
                        return report->blocked[i].kinds >> kind & 1;
        return false;
}

/* ---- the votes on an API server ---- */

/* A member with another VIP expects another certificate. A rollout changes the VIP on one at a time. */
static bool can_observe(const struct takeover *t, size_t observer, size_t node) {
        const struct takeover_member *from = &t->members[observer], *to = &t->members[node];

        if (!from->reachable || !to->reachable || !from->fresh_rounds)
                return false;
        return !to->fresh_rounds || from->report.vips == to->report.vips;
}

/* A master's own verdict moves the VIP only if no balancing avoids its server, and not in the cooldown. */
static bool is_stuck(const struct takeover *t, size_t node, enum takeover_route route) {
        return t->members[node].report.roles.stuck &&
               !(route == TAKEOVER_BY_VIP && (t->balances || t->rests));
}

enum takeover_answer takeover_answer(const struct takeover *t, size_t observer, size_t node,
                                     enum takeover_route route) {
        const struct takeover_report *report = &t->members[observer].report;
        const struct takeover_answers *a = &report->answers;
        const uint64_t id = t->list.v[node].id;
        enum takeover_answer answer = TAKEOVER_ANSWER_NONE;

        if (!can_observe(t, observer, node))
                return TAKEOVER_ANSWER_NONE;
        if (!a->present) /* an observer that does not probe only tries the TCP handshake */
                return is_blocked(report, id, TAKEOVER_API) ? TAKEOVER_ANSWER_BROKEN : TAKEOVER_ANSWER_NONE;
        if (route == TAKEOVER_BY_VIP && observer != node)
                return a->holder == id ? a->vip : TAKEOVER_ANSWER_NONE;
        /* A server that was down is not probed, so any answer is outdated. It may be healthy again by now. */
        if (!t->members[node].report.ports[TAKEOVER_API])
                return TAKEOVER_ANSWER_NONE;
        for (size_t i = 0; i < a->n_nodes; i++)
                if (a->nodes[i].id == id)
                        answer = a->nodes[i].answer;
        if (observer == node && is_stuck(t, node, route) && !takeover_answer_fails(answer))
                return TAKEOVER_ANSWER_TIMEOUT;
        return answer;
}

struct tally {
        size_t reachable, probing, failing, working, quick;
};

static void count_answer(struct tally *n, bool probes, enum takeover_answer answer) {
        n->reachable++;
        n->probing += probes;
        n->failing += takeover_answer_fails(answer);
        n->working += takeover_answer_works(answer);
        n->quick += answer == TAKEOVER_ANSWER_QUICK;
}

struct takeover_votes takeover_votes(const struct takeover *t, size_t node, enum takeover_route route) {
        struct takeover_votes v = { .cause = TAKEOVER_ANSWERS };
        struct tally own = { 0 }, others = { 0 };

        for (size_t i = 0; i < t->list.n; i++) {
                const enum takeover_answer answer = takeover_answer(t, i, node, route);
                const bool probes = can_observe(t, i, node) && t->members[i].report.answers.present;

                if (t->members[i].reachable)
                        count_answer(i == node ? &own : &others, probes, answer);
                if (takeover_answer_fails(answer) && answer < v.cause) {
                        v.cause = answer;
                        v.observer = i;
                }
        }
        if (own.failing) {
                v.cause = takeover_answer(t, node, node, route);
                v.observer = node;
        }
        v.stuck = own.failing && is_stuck(t, node, route);
        v.unusable = v.stuck || 2 * others.failing > others.reachable || (own.failing && !others.working);
        v.works = !v.unusable && (others.working || !others.probing);
        v.quick = others.quick && 2 * (own.quick + others.quick) > own.probing + others.probing;
        return v;
}

bool takeover_loses_packets(const struct takeover *t, size_t node) {
        const struct takeover_votes votes = takeover_votes(t, node, TAKEOVER_BY_NODE_IP);

        if (!votes.unusable || votes.cause != TAKEOVER_ANSWER_TIMEOUT)
                return false;
        return takeover_answer(t, node, node, TAKEOVER_BY_NODE_IP) == TAKEOVER_ANSWER_QUICK &&
               !is_blocked(&t->members[votes.observer].report, t->list.v[node].id, TAKEOVER_API);
}

void takeover_view(const struct takeover *t, size_t self, struct takeover_view *ret) {
        const size_t holder = takeover_index(t, t->holder);
        struct takeover_votes vip = { 0 };

        *ret = (struct takeover_view){ .holder = t->holder, .holds = holder == self, .n = t->list.n };
        for (size_t i = 0; i < t->list.n; i++) {
                const struct takeover_roles *roles = &t->members[i].report.roles;

                if (t->members[i].reachable && roles->leads && roles->fsync_ms >= VERY_SLOW_MS)
                        ret->slow_leader = t->list.v[i].id;
                ret->ids[i] = t->list.v[i].id;
                ret->votes[i] = takeover_votes(t, i, TAKEOVER_BY_NODE_IP);
        }
        if (holder < t->list.n)
                vip = takeover_votes(t, holder, TAKEOVER_BY_VIP);
        ret->vip_works = vip.works;
        ret->node_ip = ret->votes[self];
        ret->own = ret->holds ? vip : ret->node_ip;
        ret->fails_itself = takeover_answer_fails(takeover_answer(t, self, self, TAKEOVER_BY_NODE_IP));
}

struct takeover_votes takeover_view_of(const struct takeover_view *view, uint64_t id) {
        for (size_t i = 0; i < view->n; i++)
                if (view->ids[i] == id)
                        return view->votes[i];
        return (struct takeover_votes){ 0 };
}

bool takeover_handshake_fails(const struct takeover *t, size_t self, size_t node) {
        return is_blocked(&t->members[self].report, t->list.v[node].id, TAKEOVER_API);
}

bool takeover_cannot_forward(const struct takeover *t, size_t self, size_t node) {
        /* The result of a handshake is a round old, and would drop a server that has just returned. */
        if (!t->members[self].report.answers.present)
                return t->members[self].rounds[node][TAKEOVER_API] == TAKEOVER_HOLD_ROUNDS;
        return takeover_answer_fails(takeover_answer(t, self, node, TAKEOVER_BY_NODE_IP)) ||
               takeover_votes(t, node, TAKEOVER_BY_NODE_IP).unusable;
}

/* ---- the problems ---- */

/* Leaves out a failure that another problem describes better. */
static bool cannot_use(const struct takeover *t, size_t observer, size_t node) {
        const enum takeover_answer answer = takeover_answer(t, observer, node, TAKEOVER_BY_NODE_IP);

        if (takeover_answer_fails(takeover_answer(t, node, node, TAKEOVER_BY_NODE_IP)) ||
            is_blocked(&t->members[observer].report, t->list.v[node].id, TAKEOVER_API))
                return false;
        return takeover_answer_fails(answer) && answer != TAKEOVER_ANSWER_NOT_READY;
}

static bool sees_fault(const struct takeover *t, size_t observer, size_t node, enum takeover_kind kind) {
        const struct takeover_member *from = &t->members[observer], *to = &t->members[node];

        if (!from->reachable || !to->reachable || !from->fresh_rounds)
                return false;
        if (kind == TAKEOVER_NOT_READY)
                return observer == node && *to->report.not_ready;
        if (kind == TAKEOVER_OTHER_VIP)
                return observer < node && to->fresh_rounds && from->report.vips != to->report.vips;
        if (kind == TAKEOVER_UNUSABLE)
                return cannot_use(t, observer, node);
        if (kind != TAKEOVER_ELECTION && !to->report.ports[kind])
                return false;
        return is_blocked(&from->report, t->list.v[node].id, kind);
}

static bool is_untrusted(const struct takeover *t, size_t observer, size_t node, enum takeover_kind kind) {
        if (kind == TAKEOVER_VIP_UNUSABLE)
                return takeover_answer(t, observer, node, TAKEOVER_BY_VIP) == TAKEOVER_ANSWER_UNTRUSTED;
        return (kind == TAKEOVER_NOT_READY || kind == TAKEOVER_UNUSABLE) &&
               takeover_answer(t, observer, node, TAKEOVER_BY_NODE_IP) == TAKEOVER_ANSWER_UNTRUSTED;
}

/* A server that starts has not answered its own machine yet. One that says "not ready" can be reached. */
static bool server_is_in_doubt(const struct takeover *t, size_t observer, size_t node,
                               enum takeover_kind kind) {
        if (kind != TAKEOVER_UNUSABLE && kind != TAKEOVER_VIP_UNUSABLE)
                return false;
        if (takeover_answer(t, observer, node,
                            kind == TAKEOVER_UNUSABLE ? TAKEOVER_BY_NODE_IP : TAKEOVER_BY_VIP) ==
            TAKEOVER_ANSWER_NOT_READY)
                return true;
        return t->members[node].report.answers.present &&
               !takeover_answer_works(takeover_answer(t, node, node, TAKEOVER_BY_NODE_IP));
}

static void add_problem(struct takeover *t, size_t observer, size_t node, enum takeover_kind kind) {
        const char *from = t->list.v[observer].name, *to = t->list.v[node].name;
        const struct takeover_report *report = &t->members[node].report;
        struct takeover_problem p = { .kind = kind,
                                      .untrusted = is_untrusted(t, observer, node, kind),
                                      .server_in_doubt = server_is_in_doubt(t, observer, node, kind) };

        snprintf(p.seen_by, sizeof p.seen_by, "%s", from);
        snprintf(p.node, sizeof p.node, "%s", to);
        if (kind == TAKEOVER_NOT_READY)
                snprintf(p.message, sizeof p.message, "the API server of %s is not ready for clients (%s)",
                         to, report->not_ready);
        else if (kind == TAKEOVER_OTHER_VIP)
                snprintf(p.message, sizeof p.message, "%s and %s are configured with different VIPs", from,
                         to);
        else if (kind == TAKEOVER_UNUSABLE)
                snprintf(p.message, sizeof p.message, "%s cannot use the API server on %s (%s)", from, to,
                         takeover_failure_text(takeover_answer(t, observer, node, TAKEOVER_BY_NODE_IP)));
        else if (kind == TAKEOVER_VIP_UNUSABLE)
                snprintf(p.message, sizeof p.message,
                         "clients cannot use the API server through the VIP on %s (%s)", to,
                         *report->not_ready ? report->not_ready
                                            : takeover_failure_text(
                                                      takeover_answer(t, observer, node, TAKEOVER_BY_VIP)));
        else if (kind == TAKEOVER_ELECTION)
                snprintf(p.message, sizeof p.message,
                         "%s receives no VIP election messages from %s (UDP port %u)", from, to,
                         t->election_port);
        else
                snprintf(p.message, sizeof p.message, "%s cannot connect to %s on %s (TCP port %u)", from,
                         kind == TAKEOVER_ETCD ? "etcd" : "the API server", to, report->ports[kind]);
        if (t->problems.n < TAKEOVER_PROBLEMS_MAX)
                t->problems.v[t->problems.n++] = p;
}

static void judge_pair(struct takeover *t, size_t observer, size_t node) {
        uint8_t *rounds = t->members[observer].rounds[node];

        for (enum takeover_kind kind = 0; kind < TAKEOVER_VIP_UNUSABLE; kind++) {
                if (!sees_fault(t, observer, node, kind))
                        rounds[kind] = 0;
                else if (rounds[kind] < TAKEOVER_HOLD_ROUNDS)
                        rounds[kind]++;
                if (rounds[kind] == TAKEOVER_HOLD_ROUNDS)
                        add_problem(t, observer, node, kind);
        }
}

/* The VIP may try one master after another. Its problem then stands for a few rounds, until the members have
 * probed the new holder, or the alert would start again with each move. */
static void judge_vip(struct takeover *t) {
        const bool may_stand = t->vip_rounds >= TAKEOVER_VIP_ROUNDS &&
                               t->vip_rounds < TAKEOVER_VIP_ROUNDS + TAKEOVER_HOLD_ROUNDS;
        const size_t holder = takeover_index(t, t->holder);
        struct takeover_votes votes = { 0 };

        if (holder < t->list.n)
                votes = takeover_votes(t, holder, TAKEOVER_BY_VIP);
        if (votes.unusable) {
                t->vip_rounds = MIN(t->vip_rounds + 1, TAKEOVER_VIP_ROUNDS);
        } else if (may_stand && !votes.works) {
                t->vip_rounds++;
                t->problems.n = 1; /* it was the first one in the previous round */
        } else {
                t->vip_rounds = 0;
        }
        if (t->vip_rounds == TAKEOVER_VIP_ROUNDS)
                add_problem(t, votes.observer, holder, TAKEOVER_VIP_UNUSABLE);
}

/* A slow leader of etcd also delays the member's own requests, which hides the loss. So it is remembered. */
static bool is_lossy(const struct takeover *t, size_t node) {
        if (takeover_loses_packets(t, node))
                return true;
        for (size_t i = 0; t->members[node].lossy && i < t->list.n; i++) {
                const enum takeover_answer answer = takeover_answer(t, i, node, TAKEOVER_BY_NODE_IP);

                if (i != node && (takeover_answer_works(answer) || answer == TAKEOVER_ANSWER_NOT_READY))
                        return false;
        }
        return t->members[node].lossy;
}

void takeover_judge(struct takeover *t) {
        for (size_t node = 0; node < t->list.n; node++)
                t->members[node].lossy = is_lossy(t, node);
        t->problems.n = 0;
        judge_vip(t); /* first, so that a full list has it */
        for (size_t node = 0; node < t->list.n; node++)
                for (size_t observer = 0; observer < t->list.n; observer++)
                        judge_pair(t, observer, node);
        for (struct takeover_member *m = t->members; m < t->members + t->list.n; m++)
                if (m->fresh_rounds && --m->fresh_rounds == 0)
                        m->report = (struct takeover_report){ 0 };
}
