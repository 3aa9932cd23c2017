/* The metrics of the whole control plane: its failure tolerance, snapshots and rollouts. */
#include "agent/failover/status/report_cluster.h"
#include "agent/failover/status/report_facts.h"
#include "agent/failover/status/report_findings.h"
#include "templates/releases.h"

void report_metric_gauge(FILE *f, const char *name, const char *help, int64_t value) {
        report_metric_head(f, name, "gauge", help);
        fprintf(f, "triarch_%s %lld\n", name, (long long)value);
}

static void tolerance_metric(FILE *f, const struct report *r) {
        struct status_verdict verdict;
        struct report_cluster c;

        report_cluster(r, &c);
        status_verdict(&c.status, &verdict);
        if (verdict.tolerance >= 0)
                report_metric_gauge(f, "failure_tolerance",
                                    "Number of further masters that can fail, as this node sees it.",
                                    verdict.tolerance);
}

static void usable_metric(FILE *f, const struct report *r) {
        report_metric_gauge(f, "vip_unusable", "1 if the members cannot use the API server through the VIP.",
                            takeover_find(r->takeover, TAKEOVER_VIP_UNUSABLE) != NULL);
}

static void snapshot_metrics(FILE *f, const struct report *r) {
        const struct summary *s = r->summary;

        report_metric_gauge(
                f, "snapshot_timestamp_seconds",
                "Time of this master's newest good snapshot, in seconds since 1970; 0 if there is none.",
                s->snapshot_s);
        if (s->snapshot_s)
                report_metric_gauge(f, "snapshot_age_seconds", "Age of this master's newest good snapshot.",
                                    r->wall.tv_sec - s->snapshot_s);
}

/* Unlike the agent's configuration, `info` follows an upgrade. */
static void end_of_life_metric(FILE *f, const struct member_info *info) {
        const time_t end = tmpl_end_of_life(info->kubernetes);

        if (end)
                report_metric_gauge(f, "kubernetes_end_of_life_timestamp_seconds",
                                    "Time from which this master's Kubernetes version gets no more fixes, in "
                                    "seconds since 1970; absent if unknown.",
                                    end);
}

static void rollout_metrics(FILE *f, const struct summary *s) {
        static const char *const states[SUMMARY_ROLLOUTS] = { "idle", "running", "rolling_back", "halted" };

        report_metric_head(f, "rollout_state", "gauge",
                           "State of the rollout or upgrade: 1 for the current state, otherwise 0.");
        for (enum summary_rollout k = 0; k < SUMMARY_ROLLOUTS; k++)
                fprintf(f, "triarch_rollout_state{state=\"%s\"} %d\n", states[k], summary_rollout(s) == k);
        report_metric_gauge(f, "rollout_current_generation",
                            "The generation of the configuration that all masters have.", s->current);
        report_metric_gauge(f, "rollout_desired_generation",
                            "The generation that is being rolled out; 0 if there is none.", s->desired);
        report_metric_gauge(f, "rollout_failed", "1 if the current or last rollout failed on a master.",
                            *s->failed_on != '\0');
        report_metric_gauge(f, "rollout_checked_timestamp_seconds",
                            "Time at which the rollout and the maintenance lock were last read from etcd, in "
                            "seconds since "
                            "1970.",
                            s->checked_s);
        report_metric_gauge(f, "maintenance_lock_held", "1 if any master holds the maintenance lock.",
                            *s->lock_holder != '\0');
        report_metric_gauge(f, "maintenance_halted",
                            "1 if the holder of the maintenance lock waits for the operator.",
                            s->lock_halted);
}

/* The alerts excuse the holder's faults, so a record that may be out of date names no holder. */
static void lock_holder_metric(FILE *f, const struct summary *s, time_t now) {
        if (!*s->lock_holder || llabs(now - s->checked_s) > 2LL * SUMMARY_STALE_S)
                return;
        report_metric_head(f, "maintenance_lock_holder_info", "gauge",
                           "Always 1; the labels give the holder of the maintenance lock and its step.");
        fputs("triarch_maintenance_lock_holder_info{node=\"", f);
        report_metric_label(f, s->lock_holder);
        fputs("\",step=\"", f);
        report_metric_label(f, s->lock_step);
        fputs("\"} 1\n", f);
}

void report_cluster_metrics(FILE *f, const struct report *r) {
        tolerance_metric(f, r);
        if (r->config->cluster && r->takeover && r->n_transports)
                usable_metric(f, r);
        if (r->summary && r->summary->takes_snapshots)
                snapshot_metrics(f, r);
        if (r->info)
                end_of_life_metric(f, r->info);
        if (r->summary && r->summary->checked_s) {
                rollout_metrics(f, r->summary);
                lock_holder_metric(f, r->summary, r->wall.tv_sec);
        }
        if (r->config->cluster)
                report_nodes_metrics(f, r->nodes);
        report_component_metrics(f, r);
        report_facts_metrics(f, r);
        report_findings_metrics(f, r->findings);
}
