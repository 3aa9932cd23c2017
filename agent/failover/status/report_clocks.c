/* The wrong clocks in the agent's report. */
#include "agent/base/clients/clock_compare.h"
#include "agent/failover/health/evidence_clock.h"
#include "agent/failover/status/report.h"
#include <math.h>

static double limit_of(const struct report *r, size_t n, size_t peers_with_source) {
        const double limit_s = r->config->time_max_offset_s;

        if (!r->clock)
                return CLOCK_SERIOUS_S;
        if (r->clock->orphan)
                return limit_s;
        return evidence_clock_limit_s(n, peers_with_source + evidence_clock_has_source(r->clock->verdict),
                                      limit_s);
}

/* An offset within the limit is reported only if the member's server has been silent for too long. */
static struct clock_reading reading_of(const struct report *r, const struct report_member *m,
                                       bool may_have_server) {
        const bool is_silent = m->correction_s != 0 && fabs(m->correction_s) <= r->config->time_max_offset_s;

        return (struct clock_reading){ .node = m->name,
                                       .offset_s = m->system_s,
                                       .error_s = m->error_s,
                                       .correction_s = may_have_server ? m->correction_s : 0,
                                       .has_server = may_have_server && m->has_source && !is_silent };
}

/* In orphan mode, a chronyd's source is another master, and so not a third clock. All transports have the
 * same members, so the first one is used. */
void report_clock_findings(const struct report *r, struct clock_findings *ret) {
        const bool has_server = r->clock && !r->clock->orphan;
        const struct report_transport *t = r->n_transports ? r->transports : NULL;
        struct clock_readings all = { .v[0].node = r->config->node_name, .n = 1 };
        size_t with_source = 0;

        ret->n = 0;
        if (!r->clock && !r->config->cluster) /* a VIP alone does not depend on the date */
                return;
        if (has_server && clock_is_wrong(r->clock))
                all.v[0].correction_s = r->clock->correction;
        if (has_server && clock_has_server(r->clock)) {
                all.v[0].has_server = true;
                all.v[0].source = r->clock->source;
        }
        for (size_t i = 0; t && i < t->n_members; i++) {
                const struct report_member *m = &t->members[i];

                with_source += m->compared && m->has_source;
                if (m->compared)
                        clock_readings_add(&all, reading_of(r, m, has_server));
        }
        clock_findings_of(&all, limit_of(r, all.n, with_source), ret);
}

void report_clock_finding_metrics(FILE *f, const struct report *r) {
        struct clock_findings all;

        report_clock_findings(r, &all);
        report_metric_gauge(f, "clock_in_doubt", "1 if this clock seems over a minute off.",
                            clock_finding_is_serious(clock_findings_about(&all, r->config->node_name)));
        if (all.n > 0)
                report_metric_head(f, "wrong_clock_seconds", "gauge", "A wrong clock minus the reference.");
        for (const struct clock_finding *x = all.v; x < all.v + all.n; x++) {
                fputs("triarch_wrong_clock_seconds{member=\"", f);
                report_metric_label(f, x->node);
                fprintf(f, "\",reference=\"%s\"} %.3f\n", clock_reference_words[x->reference], x->ahead_s);
        }
}
