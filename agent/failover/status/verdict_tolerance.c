/* The wording of the failure tolerance, and the rules of the verdict for masters without a known fault. */
#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_priv.h"

static bool is_unknown(const struct status_master *m) {
        return m->health == STATUS_UNKNOWN && m->etcd != STATUS_ETCD_LEARNER;
}

static bool has_etcd_unchecked(const struct status_master *m) {
        return m->etcd_unchecked && m->etcd != STATUS_ETCD_NONE;
}

static bool has_api_unchecked(const struct status_master *m) {
        return m->api_unchecked && runs_api_server(m);
}

/* Returns the masters' filter for a disabled check on which the tolerance depends, or NULL. */
static master_filter *unchecked(const struct status_cluster *c) {
        if (c->kubernetes && !c->external_etcd && verdict_count(c, has_etcd_unchecked))
                return has_etcd_unchecked;
        return c->kubernetes && verdict_count(c, has_api_unchecked) ? has_api_unchecked : NULL;
}

static bool missing_fact_may_lower_tolerance(const struct status_cluster *c) {
        for (enum subject s = 0; s < SUBJECTS; s++)
                if (subject_table[s].limits_tolerance && fact_is_missing(&c->facts.v[s]))
                        return status_tolerance(c, false) > 0;
        return false;
}

bool verdict_tolerance_is_unknown(const struct status_cluster *c) {
        return !c->complete || missing_fact_may_lower_tolerance(c) ||
               (status_tolerance(c, false) <= 0 && (verdict_count(c, is_unknown) || unchecked(c)) &&
                status_tolerance(c, true) > 0);
}

void verdict_summarize(const struct status_cluster *c, const char *state, char line[STATUS_LINE_SIZE]) {
        bool reduced = verdict_count(c, is_unreachable) || verdict_count(c, is_failed) ||
                       verdict_count(c, has_etcd_down);
        int n = status_tolerance(c, false);

        verdict_append(line, "%s %s", c->kubernetes ? "Control plane" : "VIP group", state);
        if (verdict_tolerance_is_unknown(c))
                verdict_append(line, ", and its failure tolerance is unknown");
        else if (n > 0)
                verdict_append(line, " and can tolerate the failure of %d %s%s%s", n, reduced ? "more " : "",
                               noun(c), n == 1 ? "" : "s");
        else
                verdict_append(line, " %s %s tolerate the failure of %s %s",
                               strcmp(state, "is healthy") ? "and" : "but",
                               status_tolerance(c, true) > 0 ? "might not" : "cannot",
                               reduced ? "another" : "a", noun(c));
}

static const char *command_for_peers(const struct status_cluster *c) {
        if (!c->kubernetes)
                return "`triarch status` on each node";
        return c->has_vip || c->endpoint.url ? "`triarch master list` to check"
                                             : "`triarch status` as root to check";
}

bool verdict_peers_unknown(const struct status_cluster *c, struct status_verdict *v) {
        if (!c->kubernetes && !c->has_vip) {
                verdict_append(v->line, "This node is healthy. It has no VIP and no control plane.");
                return v->healthy = true;
        }
        if (c->complete && !verdict_count(c, is_unknown))
                return false;
        v->unknown = !c->warning && !*c->nodes;
        verdict_append(v->line, "This %s is healthy, but the health of ", noun(c));
        if (c->complete)
                verdict_append(v->line, "%s", verdict_names(c, is_unknown, ", ").v);
        else
                verdict_append(v->line, "the other %ss", noun(c));
        verdict_append(v->line, " is unknown, and so is the failure tolerance. Run %s.",
                       command_for_peers(c));
        return true;
}

/* This is the only way from a missing fact into the verdict's state. Every known fault comes first. */
bool verdict_facts_missing(const struct status_cluster *c, struct status_verdict *v) {
        struct facts_text text;

        if (c->warning || !facts_missing_at(&c->facts, 0, &text))
                return false;
        verdict_summarize(c, "is only partly checked", v->line);
        verdict_append(v->line, ": %s.", text.v);
        if (*c->nodes)
                verdict_append(v->line, " %s. See below.", c->nodes);
        v->unknown = !*c->nodes;
        return true;
}

bool verdict_healthy(const struct status_cluster *c, struct status_verdict *v) {
        verdict_summarize(c, c->warning ? "needs attention" : "is healthy", v->line);
        if (c->warning)
                verdict_append(v->line, ": %s. See below.", c->warning);
        else if (c->rollout_running)
                verdict_append(v->line, ". A rollout is in progress; wait for it to finish.");
        else if (status_tolerance(c, false) > 0)
                verdict_append(v->line, ".%s",
                               *c->nodes || c->has_findings || c->drain.cause ? "" : " No action is needed.");
        else if (c->endpoint.is_master)
                verdict_append(v->line,
                               ": the endpoint %s is one master. For high availability, use a load balancer.",
                               c->endpoint.url);
        else if (unchecked(c) && verdict_tolerance_is_unknown(c))
                verdict_append(v->line,
                               ": the %s check is disabled on %s. Run `triarch master list` to check.",
                               unchecked(c) == has_etcd_unchecked ? "etcd" : "apiServer",
                               verdict_names(c, unchecked(c), ", ").v);
        else if (c->kubernetes)
                verdict_append(v->line, ". For high availability, add masters with `triarch join`.");
        else
                verdict_append(v->line, ". For high availability, add nodes.");
        if (*c->nodes)
                verdict_append(v->line, " %s.%s", c->nodes, c->warning ? "" : " See below.");
        else if (c->has_findings && !c->warning)
                verdict_append(v->line, " See the warnings below.");
        v->unknown = !c->warning && !*c->nodes && verdict_tolerance_is_unknown(c);
        v->healthy = !c->warning && !*c->nodes && !verdict_tolerance_is_unknown(c);
        return true;
}
