#include "tests/sim/loss_world.h"
#include "agent/base/common/jread.h"
#include "agent/base/config/settings.h"
#include "agent/failover/nodes/ballot.h"
#include "agent/failover/nodes/selection.h"
#include "tests/sim/random.h"

enum { NODES = 10, MEMBERS = 5, FILTERED = NODES - 1, FAULTS = 4, RENEW_MS = 10000, BACKOFF_MAX_MS = 7000 };

enum fault { CALM, POWER, HICCUP, LINK, FIREWALL, SWITCH, ISOLATION, FLAPPING, N_FAULTS };
static const char *const fault_names[] = { "calm",     "power loss",     "hiccup",    "broken link",
                                           "firewall", "switch failure", "isolation", "flapping" };

struct node {
        char name[3];
        int64_t stamp, renew_ms, backoff_ms; /* the kubelet's Lease */
        int64_t running_ms;                  /* since when the kubelet runs; may be in the future */
        bool recorded, not_ready;
};
struct voter {
        struct cache cache;
        int64_t stopped_until_ms, exchanged_ms;
        bool voted;
        unsigned verdicts;          /* during this fault */
        unsigned cut_rounds[NODES]; /* the truth, whatever the member has seen */
        int64_t long_cut_ms[NODES];
};
struct world {
        uint64_t random;
        int64_t now_ms, api_ms,
                disturbed_ms; /* the API is unavailable until api_ms; the end of any disturbance */
        unsigned members, victim, other;
        bool may_act;
        enum fault fault;
        int64_t begun_ms, length_ms;
        struct node node[NODES];
        struct voter member[MEMBERS];
        json_t *ballots;
        enum ls_claim violated;
        struct ls_totals *totals;
        FILE *trace;
};

static unsigned below(struct world *w, unsigned n) {
        return (unsigned)((sim_splitmix(&w->random) >> 32) * n >> 32);
}

static void say(const struct world *w, unsigned node, const char *text) {
        if (w->trace)
                fprintf(w->trace, "%7.1f n%u %s\n", (double)w->now_ms / 1000, node, text);
}

static void claim(struct world *w, enum ls_claim which, bool holds) {
        if (holds || w->violated != LS_N_CLAIMS)
                return;
        w->violated = which;
        say(w, w->victim, "VIOLATION");
}

/* ---- the network and the kubelets ---- */

static bool is_offline(const struct world *w, unsigned i) {
        const int64_t age_ms = w->now_ms - w->begun_ms;

        if (w->fault == SWITCH) /* the ports come up one by one */
                return i >= MEMBERS && age_ms < 3000 + w->length_ms * (i - MEMBERS) / (NODES - MEMBERS);
        return i == w->victim &&
               (w->fault == POWER || w->fault == ISOLATION || (w->fault == HICCUP && age_ms % 3000 < 1200) ||
                (w->fault == FLAPPING && age_ms % 6000 < 3000));
}

static bool agent_reaches(const struct world *w, unsigned from, unsigned to) {
        return !is_offline(w, from) && !is_offline(w, to) &&
               !(w->fault == LINK && from == w->other && to == w->victim);
}

static bool probe_reaches(const struct world *w, unsigned from, unsigned to) {
        return from == to ||
               (agent_reaches(w, from, to) && to != FILTERED && !(w->fault == FIREWALL && to == w->victim));
}

static bool reaches_api(const struct world *w, unsigned i) {
        return w->now_ms >= w->api_ms && !is_offline(w, i);
}

/* This kubelet never corrects a pod, so only the members can remove a mark. */
static void run_kubelet(struct world *w, unsigned i) {
        struct node *n = &w->node[i];

        if (w->fault == POWER && i == w->victim)
                n->running_ms = w->now_ms + 5000;
        if (w->now_ms < n->running_ms || w->now_ms < n->renew_ms)
                return;
        if (reaches_api(w, i)) {
                n->stamp++;
                n->not_ready = false;
                n->backoff_ms = 100;
                n->renew_ms = w->now_ms + RENEW_MS;
        } else {
                n->backoff_ms = 2 * n->backoff_ms < BACKOFF_MAX_MS ? 2 * n->backoff_ms : BACKOFF_MAX_MS;
                n->renew_ms = w->now_ms + n->backoff_ms;
        }
}

/* ---- a member ---- */

static void deliver(struct cache *c, kube_object_fn fn, json_t *object) {
        if (!object || fn(c, object, false) < 0)
                abort();
        json_decref(object);
}

static json_t *slice(const struct world *w, const char *name, const char *manager, unsigned first,
                     unsigned end) {
        json_t *endpoints = json_array();

        for (unsigned i = first; i < end; i++)
                json_array_append_new(endpoints, json_pack("{s:s, s:{s:s+}}", "nodeName", w->node[i].name,
                                                           "targetRef", "name", name, w->node[i].name));
        return json_pack("{s:{s:s, s:s, s:{s:s, s:s}}, s:o}", "metadata", "namespace", "a", "name", name,
                         "labels", "kubernetes.io/service-name", name,
                         "endpointslice.kubernetes.io/managed-by", manager, "endpoints", endpoints);
}

static void fill_cache(const struct world *w, struct cache *c) {
        static const char controller[] = "endpointslice-controller.k8s.io";

        for (unsigned i = 0; i < NODES; i++)
                deliver(c, cache_node,
                        json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", w->node[i].name, "labels",
                                  i < w->members ? CONFIG_WITNESS_ROLE : "worker", ""));
        deliver(c, cache_slice, slice(w, "web", controller, 0, NODES));
        deliver(c, cache_slice, slice(w, "single", controller, MEMBERS, MEMBERS + 1));
        deliver(c, cache_slice, slice(w, "peers", controller, 0, NODES));
        deliver(c, cache_slice, slice(w, "foreign", "mesh", 0, NODES));
        deliver(c, cache_service,
                json_pack("{s:{s:s, s:s}, s:{s:b}}", "metadata", "namespace", "a", "name", "peers", "spec",
                          "publishNotReadyAddresses", true));
}

static void stop_member(struct world *w, unsigned i, int64_t for_ms) {
        struct voter *m = &w->member[i];

        cache_done(&m->cache);
        m->stopped_until_ms = w->now_ms + for_ms;
        m->exchanged_ms = m->verdicts = 0;
        m->voted = false;
}

static void check_withdrawal(struct world *w, unsigned i, enum loss_action action) {
        const int64_t calm_ms = w->now_ms - (w->api_ms > w->begun_ms ? w->api_ms : w->begun_ms);
        unsigned cut = 0;

        for (unsigned j = 0; j < w->members; j++)
                cut += w->now_ms - w->member[j].long_cut_ms[i] < 4500;
        claim(w, LS_FILTERED, i != FILTERED && !(w->fault == FIREWALL && i < w->members));
        claim(w, LS_CUT, 2 * cut > w->members);
        claim(w, LS_SWITCH, w->fault != SWITCH);
        claim(w, LS_BRIEF, w->fault != FIREWALL || calm_ms < RENEW_MS + 2000);
        claim(w, LS_READY, w->fault != FIREWALL || action != LOSS_NOT_READY);
        claim(w, LS_REPORT, w->may_act);
}

static void withdraw(struct world *w, const struct voter *m, unsigned i, enum loss_action action) {
        CLEANUP(selection_done) struct selection s = { 0 };
        struct node *n = &w->node[i];

        check_withdrawal(w, i, action);
        if (selection_make(&m->cache, m->cache.nodes.v[i], NULL, &s) < 0)
                abort();
        for (size_t j = 0; j < s.n; j++) {
                claim(w, LS_ENDPOINTS, s.v[j].kept || !strcmp(s.v[j].slice->service, "a/web"));
                if (s.v[j].kept || n->recorded)
                        continue;
                n->recorded = true;
                w->totals->withdrawn++;
                say(w, i, "is withdrawn");
        }
        if (action == LOSS_NOT_READY && !n->not_ready) {
                n->not_ready = true;
                w->totals->not_ready++;
                say(w, i, "is not ready");
        }
}

static void exchange(struct world *w, unsigned self) {
        struct voter *m = &w->member[self];
        CLEANUP(jread_decref) json_t *patch = ballot_patch(&m->cache, w->node[self].name, w->now_ms);

        json_object_update(json_object_get(w->ballots, "data"), json_object_get(patch, "data"));
        ballot_count(&m->cache, w->node[self].name, w->ballots, m->exchanged_ms, w->now_ms);
        m->exchanged_ms = w->now_ms;
}

static void judge(struct world *w, unsigned self, unsigned i) {
        struct voter *m = &w->member[self];
        struct cached_node *n = m->cache.nodes.v[i];
        const struct loss_view view = { w->now_ms,  ballot_members(&m->cache, w->node[self].name),
                                        n->votes,   i < w->members && agent_reaches(w, self, i),
                                        w->may_act, false };
        const bool was_lost = n->evidence.lost;
        enum loss_action action;

        evidence_lease(&n->evidence, w->node[i].stamp, RENEW_MS, w->now_ms);
        if ((action = loss_decide(&n->evidence, &view).action) >= LOSS_WITHDRAWN) {
                claim(w, LS_FLAPS, (m->verdicts += !was_lost) <= 5);
                withdraw(w, m, i, action);
        } else if (w->node[i].recorded && !w->node[i].not_ready &&
                   evidence_is_back(&n->evidence, w->now_ms)) {
                claim(w, LS_RESTORE, w->now_ms - w->node[i].running_ms >= RENEW_MS);
                w->node[i].recorded = false;
                w->totals->restored++;
                say(w, i, "is restored");
        }
}

static struct evidence *evidence_of(const struct voter *m, unsigned i) {
        return &((struct cached_node *)m->cache.nodes.v[i])->evidence;
}

/* Follows the order of agent/failover/nodes/monitor.c. */
static void run_member(struct world *w, unsigned self) {
        struct voter *m = &w->member[self];
        bool votes = false;
        size_t suspects = 0;

        if (!m->cache.nodes.n)
                fill_cache(w, &m->cache);
        for (unsigned i = 0; i < NODES; i++) {
                evidence_probe(evidence_of(m, i), probe_reaches(w, self, i), w->now_ms);
                suspects += evidence_is_silent(evidence_of(m, i), LOSS_SUSPECT_ROUNDS, w->now_ms);
                votes |= evidence_is_silent(evidence_of(m, i), LOSS_BALLOT_ROUNDS, w->now_ms);
        }
        if (reaches_api(w, self) && (votes || m->voted))
                exchange(w, self);
        m->voted = votes;
        for (unsigned i = 0; i < NODES; i++) {
                evidence_crowd(evidence_of(m, i), suspects, NODES);
                if (reaches_api(w, self) &&
                    (w->node[i].recorded ||
                     evidence_is_silent(evidence_of(m, i), LOSS_BALLOT_ROUNDS, w->now_ms)))
                        judge(w, self, i);
        }
}

/* ---- a history ---- */

static void disturb(struct world *w) {
        const unsigned which = below(w, 600), i = below(w, w->members);
        const int64_t for_ms = 500 + below(w, 20000);

        if (which > 1 || w->now_ms < w->disturbed_ms + 5000)
                return;
        if (which)
                stop_member(w, i, for_ms);
        else
                w->api_ms = w->now_ms + for_ms;
        w->disturbed_ms = w->now_ms + for_ms;
        say(w, i, which ? "restarts its service" : "and all others lose the API");
}

static void run_round(struct world *w) {
        const unsigned first = below(w, w->members);

        for (unsigned i = 0; i < NODES; i++)
                run_kubelet(w, i);
        for (unsigned j = 0; j < w->members; j++) {
                const unsigned self = (first + j) % w->members;
                struct voter *m = &w->member[self];

                for (unsigned i = 0; i < NODES; i++)
                        if ((m->cut_rounds[i] = probe_reaches(w, self, i) ? 0 : m->cut_rounds[i] + 1) *
                                    LOSS_ROUND_MS >=
                            1500)
                                m->long_cut_ms[i] = w->now_ms;
                if (w->fault == POWER && self == w->victim)
                        stop_member(w, self, 1000);
                if (w->now_ms >= m->stopped_until_ms)
                        run_member(w, self);
        }
        w->now_ms += LOSS_ROUND_MS;
}

static void run_fault(struct world *w, enum fault fault, int64_t length_ms, bool first) {
        const bool timed = first && fault == POWER && w->may_act;
        const struct node *n = &w->node[w->victim];

        w->fault = fault;
        w->begun_ms = w->now_ms;
        w->length_ms = length_ms;
        w->totals->timed += timed;
        for (unsigned i = 0; i < w->members; i++)
                w->member[i].verdicts = 0;
        say(w, w->victim, fault_names[fault]);
        for (int64_t age_ms = 0; age_ms < length_ms; age_ms += LOSS_ROUND_MS) {
                if (timed)
                        claim(w, LS_FAST, (age_ms < 2500 || n->recorded) && (age_ms < 20000 || n->not_ready));
                else if (fault != CALM)
                        disturb(w);
                run_round(w);
        }
}

enum ls_claim ls_history(uint64_t seed, struct ls_totals *totals, FILE *trace) {
        struct world w = { .random = seed,
                           .now_ms = 100000,
                           .ballots = json_pack("{s:{}}", "data"),
                           .violated = LS_N_CLAIMS,
                           .totals = totals,
                           .trace = trace };

        w.members = 1 + below(&w, MEMBERS);
        w.may_act = below(&w, 8) > 0;
        for (unsigned i = 0; i < NODES; i++)
                w.node[i] = (struct node){ { 'n', (char)('0' + i) },
                                           .stamp = 1,
                                           .renew_ms = w.now_ms + below(&w, RENEW_MS),
                                           .backoff_ms = 100 };
        for (unsigned i = 0; i < FAULTS; i++) {
                const enum fault fault = 1 + below(&w, N_FAULTS - 1);
                const unsigned lowest = w.members < 3 ? w.members : 0; /* etcd must keep its quorum */

                run_fault(&w, CALM, 2000 + below(&w, 40000), false);
                if (i == 0 || below(&w, 2))
                        w.victim = lowest + below(&w, FILTERED - lowest);
                w.other = below(&w, w.members);
                run_fault(&w, fault, fault == FLAPPING ? 150000 : 2000 + below(&w, 60000), i == 0);
        }
        run_fault(&w, CALM, 60000, false);
        for (unsigned i = 0; i < NODES; i++)
                claim(&w, LS_CLEAN, !w.node[i].recorded && !w.node[i].not_ready);
        for (unsigned i = 0; i < w.members; i++)
                cache_done(&w.member[i].cache);
        json_decref(w.ballots);
        return w.violated;
}
