#include "agent/failover/health/takeover.h"
#include <stdio.h>
#include <string.h>

static const char *const kind_names[TAKEOVER_KINDS] = {
        [TAKEOVER_ETCD] = "etcdPort",          [TAKEOVER_API] = "apiServerPort",
        [TAKEOVER_ELECTION] = "electionPort",  [TAKEOVER_NOT_READY] = "apiServerNotReady",
        [TAKEOVER_OTHER_VIP] = "differentVIP",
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

void takeover_store(struct takeover *t, uint64_t id, const struct takeover_report *report) {
        for (size_t i = 0; i < t->list.n; i++)
                if (t->list.v[i].id == id) {
                        t->members[i].report = *report;
                        t->members[i].fresh_rounds = TAKEOVER_FRESH_ROUNDS;
                }
}

static bool is_blocked(const struct takeover_report *report, uint64_t id, enum takeover_kind kind) {
        for (size_t i = 0; i < report->n_blocked; i++)
                if (report->blocked[i].id == id)
                        return report->blocked[i].kinds >> kind & 1;
        return false;
}

static bool sees_fault(const struct takeover *t, size_t observer, size_t node, enum takeover_kind kind) {
        const struct takeover_member *from = &t->members[observer], *to = &t->members[node];

        if (!from->reachable || !to->reachable || !from->fresh_rounds)
                return false;
        if (kind == TAKEOVER_NOT_READY)
                return observer == node && *to->report.not_ready;
        if (kind == TAKEOVER_OTHER_VIP)
                return observer < node && to->fresh_rounds && from->report.vips != to->report.vips;
        if (kind != TAKEOVER_ELECTION && !to->report.ports[kind])
                return false;
        return is_blocked(&from->report, t->list.v[node].id, kind);
}

static void add_problem(struct takeover *t, size_t observer, size_t node, enum takeover_kind kind) {
        const char *from = t->list.v[observer].name, *to = t->list.v[node].name;
        const struct takeover_report *report = &t->members[node].report;
        struct takeover_problem p = { .kind = kind };

        snprintf(p.seen_by, sizeof p.seen_by, "%s", from);
        snprintf(p.node, sizeof p.node, "%s", to);
        if (kind == TAKEOVER_NOT_READY)
                snprintf(p.message, sizeof p.message, "the API server of %s is not ready for clients (%s)",
                         to, report->not_ready);
        else if (kind == TAKEOVER_OTHER_VIP)
                snprintf(p.message, sizeof p.message, "%s and %s are configured with different VIPs", from,
                         to);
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

        for (enum takeover_kind kind = 0; kind < TAKEOVER_KINDS; kind++) {
                if (!sees_fault(t, observer, node, kind))
                        rounds[kind] = 0;
                else if (rounds[kind] < TAKEOVER_HOLD_ROUNDS)
                        rounds[kind]++;
                if (rounds[kind] == TAKEOVER_HOLD_ROUNDS)
                        add_problem(t, observer, node, kind);
        }
}

void takeover_judge(struct takeover *t) {
        t->problems.n = 0;
        for (size_t node = 0; node < t->list.n; node++)
                for (size_t observer = 0; observer < t->list.n; observer++)
                        judge_pair(t, observer, node);
        for (struct takeover_member *m = t->members; m < t->members + t->list.n; m++)
                if (m->fresh_rounds && --m->fresh_rounds == 0)
                        m->report = (struct takeover_report){ 0 };
}
