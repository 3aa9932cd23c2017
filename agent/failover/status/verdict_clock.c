/* The rules of the verdict for wrong clocks. */
#include "agent/base/common/node_findings.h"
#include "agent/failover/status/verdict_priv.h"

bool status_clock_is_cause(const struct status_cluster *c) {
        return c->clocks.n > 0 && clock_finding_is_serious(&c->clocks.v[0]);
}

const char *status_master_reason(const struct status_cluster *c, const struct status_master *m,
                                 struct clock_text *buffer) {
        const struct clock_finding *f = clock_findings_about(&c->clocks, m->name);

        if (!clock_finding_is_serious(f))
                return m->clock == STATUS_CLOCK_RECOVERS && m->fault == HEALTH_FAULT_CLOCK
                               ? "clock: recovering"
                               : m->reason;
        if (f->reference == CLOCK_BY_ONE_MASTER)
                snprintf(buffer->v, sizeof buffer->v, "clock: differs by %.32s",
                         clock_amount_text(f->ahead_s).v);
        else
                snprintf(buffer->v, sizeof buffer->v, "clock: %.100s", clock_error_text(f).v);
        return buffer->v;
}

void status_master_clock(struct status_master *m, const char *outcome) {
        if (!strcmp(outcome, "ok"))
                m->clock = STATUS_CLOCK_RECOVERS;
        else if (!strcmp(outcome, "unsynchronised"))
                m->clock = STATUS_CLOCK_NO_SOURCE;
}

void status_note_worker_clocks(struct status_cluster *c, const struct node_findings *all) {
        for (size_t i = 0; all && i < all->n && !c->wrong_worker; i++)
                if (!strcmp(all->v[i].check, NODE_FINDING_CLOCK))
                        c->wrong_worker = all->v[i].node;
}

/* Comes before the nodes and add-ons that are not ready, which may be its effects. */
bool verdict_worker_clock(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->wrong_worker)
                return false;
        verdict_summarize(c, "needs attention", v->line);
        verdict_append(v->line, ": the clock of %s is wrong. See below.", c->wrong_worker);
        return true;
}

static bool is_self(const struct status_cluster *c, const char *node) {
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (m->self && !strcmp(m->name, node))
                        return true;
        return false;
}

static bool lacks_chrony(const struct status_cluster *c, const char *node) {
        return c->chrony_unit && !*c->chrony_unit && is_self(c, node);
}

/* A restart could step a correct clock to the time of a wrong server, so it is only for a chronyd that has no
 * server. After a jump, it would otherwise need minutes to find one. */
void verdict_advise_on_clock(const struct status_cluster *c, const struct status_master *m,
                             char line[STATUS_LINE_SIZE]) {
        const char *node = status_master_name(m);

        if (m->clock == STATUS_CLOCK_RECOVERS)
                verdict_append(line, "Its clock is correct again, and counts as healthy after a minute.");
        else if (m->clock != STATUS_CLOCK_NO_SOURCE)
                verdict_append(line, "Check the time servers in `chronyc sources` on %s.", node);
        else if (lacks_chrony(c, m->name))
                verdict_append(line, "Install chrony on %s.", node);
        else
                verdict_append(line,
                               "Run `" CHRONY_RESTART "` on %s. If the problem remains, check `systemctl "
                               "status chronyd` and `chronyc sources` there.",
                               node);
}

static const struct clock_finding *first_doubt(const struct clock_findings *all) {
        for (const struct clock_finding *f = all->v; f < all->v + all->n; f++)
                if (f->doubt != CLOCK_DOUBT_NONE)
                        return f;
        return NULL;
}

/* Of two clocks, the doubt concerns only this one. The remedy may still be right for the other. */
static void describe(const struct status_cluster *c, char line[STATUS_LINE_SIZE]) {
        const struct clock_finding *f = c->clocks.v, *doubted = first_doubt(&c->clocks);

        for (size_t i = 0; i < c->clocks.n; i++)
                verdict_append(line, "%s%s", i ? ", and " : "", clock_finding_text(&f[i]).v);
        if (f->reference == CLOCK_BY_ONE_MASTER && f->doubt != CLOCK_DOUBT_NO_MAJORITY)
                verdict_append(line,
                               ". The two differ, and no third clock decides. Compare `date` on both with a "
                               "clock that you trust, and run `%s` only on the wrong one.",
                               CLOCK_REMEDY);
        else if (doubted)
                verdict_append(line, ". %s.", clock_doubt_text(doubted).v);
        else
                verdict_append(line, ". Run `%s` on %s.", CLOCK_REMEDY,
                               c->clocks.n > 1 ? "each of them" : f->node);
}

bool verdict_clock_differs(const struct status_cluster *c, struct status_verdict *v) {
        if (c->clocks.n == 0)
                return false;
        verdict_summarize(c, "is degraded", v->line);
        verdict_append(v->line, ": ");
        describe(c, v->line);
        return true;
}

/* No clock causes these faults. */
static void note_other_fault(const struct status_cluster *c, char note[STATUS_LINE_SIZE]) {
        static verdict_rule *const rules[] = { verdict_vip_conflict, verdict_nospace };
        struct status_verdict other = { 0 };

        for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
                if (rules[i](c, &other)) {
                        verdict_append(note, "%s", other.line);
                        return;
                }
        if (verdict_count(c, is_unreachable))
                verdict_append(note, "Also check the power, network and triarch-agent.service of %s.",
                               verdict_names(c, is_unreachable, ", ").v);
}

void verdict_blame_clock(const struct status_cluster *c, struct status_verdict *v) {
        *v = (struct status_verdict){ .unavailable = v->unavailable };
        if (v->unavailable) {
                verdict_append(v->line, "%s is unavailable from this %s: ",
                               c->kubernetes ? "Control plane" : "VIP group", noun(c));
                describe(c, v->line);
        } else {
                verdict_clock_differs(c, v);
        }
        note_other_fault(c, v->note);
}
