#include "agent/failover/daemon/explanations.h"
#include "agent/failover/daemon/takeover_priv.h"
#include "agent/failover/decision/explanation_wire.h"
#include "agent/failover/decision/since.h"

/* A reason must last for a round, or an intermittent fault would fill the history. */
static void log_stay(struct agent *a, const struct explanation *own) {
        struct agent_explanations *x = &a->takeover->explanations;
        const enum stay_reason reason = own->n ? own->stays[0].reason : STAY_NO_FAULT;
        const bool is_new = reason == x->previous && reason != x->logged;
        char text[HISTORY_REASON];

        x->previous = reason;
        if (!is_new || reason == STAY_NO_CAUSE || reason == STAY_REASONS)
                return;
        x->logged = reason;
        if (own->n == 0)
                return;
        snprintf(text, sizeof text, "this node keeps the VIP: %s%s%s", stay_words[reason].holder,
                 *own->own.cause ? ". Fault: " : "", own->own.cause);
        agent_note(a, LOG_NOTICE, "decision", text);
}

void agent_explanations_round(struct agent *a) {
        uint8_t message[EXCHANGE_MAX];
        struct explanation own;

        explanation_make(&a->node, agent_health_now().us, &own);
        if (a->node.standing.facts.rank != RANK_GOOD || own.own.has_penalty)
                agent_exchange_send(a, 0, message, explanation_encode(&own, message));
        log_stay(a, &own);
}

void agent_explanations_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size) {
        struct agent_takeover *t = a->takeover;
        const size_t i = takeover_index(&t->state, src);
        struct explanation its;

        if (i < t->state.list.n && explanation_decode(body, size, &its))
                t->explanations.members[i] = (struct received_explanation){ agent_health_now().us, its };
}

/* Returns NULL if the member has sent none recently, or has had another rank since. */
static const struct explanation *received_from(const struct agent *a, uint64_t id, uint64_t now_us) {
        const struct exchange_peer *p = exchange_find(&a->node.exchange, id);
        const struct agent_takeover *t = a->takeover;
        const size_t i = takeover_index(&t->state, id);

        if (!p || i == t->state.list.n ||
            !is_within(t->explanations.members[i].at_us, EXCHANGE_FRESH_US, now_us))
                return NULL;
        return t->explanations.members[i].v.own.rank == p->report.rank ? &t->explanations.members[i].v : NULL;
}

static struct explanation_stay find_stay(const struct explanation *e, uint64_t id) {
        for (size_t i = 0; e && i < e->n; i++)
                if (e->stays[i].id == id)
                        return e->stays[i];
        return (struct explanation_stay){ .id = id, .reason = STAY_REASONS };
}

void agent_explanations_fill(const struct agent *a, struct report_transport *t) {
        const uint64_t now_us = agent_health_now().us, holder = agent_takeover_holder(a);
        const struct explanation *holders = received_from(a, holder, now_us);
        bool holder_is_good = false;
        struct explanation own;

        explanation_make(&a->node, now_us, &own);
        if (holder == a->exchange->self)
                holders = &own;
        for (struct report_member *m = t->members; m < t->members + t->n_members; m++) {
                m->decision = (struct report_decision){
                        .present = true,
                        .holds = m->id == holder,
                        .rank = m->self ? own.own
                                        : explanation_of_peer(&a->node, m->id,
                                                              received_from(a, m->id, now_us), now_us),
                        .stay = find_stay(holders, m->id),
                };
                holder_is_good |= m->decision.holds && m->decision.rank.rank == RANK_GOOD;
        }
        for (size_t i = 0; holder_is_good && i < t->n_members; i++) /* it sends no explanation */
                t->members[i].decision.stay.reason = STAY_NO_FAULT;
}
