#include "agent/failover/status/report.h"
#include "version.h"
#include <errno.h>
#include <inttypes.h>

void report_metric_head(FILE *f, const char *name, const char *type, const char *help) {
        fprintf(f, "# HELP triarch_%s %s\n# TYPE triarch_%s %s\n", name, help, name, type);
}

static void gauge(FILE *f, const char *name, const char *help, double value) {
        report_metric_head(f, name, "gauge", help);
        fprintf(f, "triarch_%s %.9g\n", name, value);
}

static void counter(FILE *f, const char *name, const char *help, uint64_t value) {
        report_metric_head(f, name, "counter", help);
        fprintf(f, "triarch_%s %" PRIu64 "\n", name, value);
}

/* Writes a label value, and escapes backslashes, quotes and line breaks. */
void report_metric_label(FILE *f, const char *text) {
        for (; *text; text++) {
                if (*text == '\n')
                        fputs("\\n", f);
                else if (*text == '\\' || *text == '"')
                        fprintf(f, "\\%c", *text);
                else
                        fputc(*text, f);
        }
}

/* Returns the worst check, or HEALTH_CHECKS if all are healthy. */
static enum health_check worst_check(const struct health *h) {
        enum health_check w = HEALTH_CHECKS;

        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (h->params.enabled[c] && health_check_class(h, c) != VRRP_HEALTHY &&
                    (w == HEALTH_CHECKS || health_check_class(h, c) > health_check_class(h, w)))
                        w = c;
        return w;
}

static void class_metrics(FILE *f, const struct report *r) {
        enum health_check c = worst_check(r->health);

        report_metric_head(f, "class", "gauge",
                           "Health status of this node: 1 for the current status, otherwise 0.");
        for (enum vrrp_class v = VRRP_HEALTHY; v <= VRRP_FAILED; v++)
                fprintf(f, "triarch_class{class=\"%s\"} %d\n", health_class_name(v),
                        r->health->published == v);
        report_metric_head(f, "class_reason", "gauge",
                           "1 for the check and outcome that determine the health status.");
        if (c != HEALTH_CHECKS)
                fprintf(f, "triarch_class_reason{check=\"%s\",outcome=\"%s\"} 1\n", health_check_name(c),
                        health_outcome_name(health_check_outcome(r->health, c)));
        gauge(f, "class_withheld",
              "1 while a fault that other masters may share is withheld from the published health status.",
              r->health->withheld);
        counter(f, "class_changes_total", "Number of changes of this node's health status.",
                r->class_changes);
        counter(f, "etcd_leader_transfers_total",
                "Number of times that this master gave up the etcd leadership because of a fault.",
                r->role_actions.transfers);
        counter(f, "api_endpoint_withdrawals_total",
                "Number of times that this master withdrew a faulty one from the kubernetes Service.",
                r->role_actions.withdrawals);
        counter(f, "api_connections_reset_total",
                "Number of connections to this master's API server that it reset because of a "
                "fault.",
                r->role_actions.aborted);
}

static void check_metrics(FILE *f, const struct report *r) {
        report_metric_head(f, "check_ok", "gauge", "1 if the check is healthy.");
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (r->health->params.enabled[c])
                        fprintf(f, "triarch_check_ok{check=\"%s\"} %d\n", health_check_name(c),
                                health_check_class(r->health, c) == VRRP_HEALTHY);
        report_metric_head(f, "check_class", "gauge",
                           "Health status of the check: 0 healthy, 1 degraded, 2 failed.");
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (r->health->params.enabled[c])
                        fprintf(f, "triarch_check_class{check=\"%s\"} %d\n", health_check_name(c),
                                (int)health_check_class(r->health, c));
        report_metric_head(f, "check_outcome", "gauge", "1 for the outcome of the check's last result.");
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (r->health->params.enabled[c])
                        fprintf(f, "triarch_check_outcome{check=\"%s\",outcome=\"%s\"} 1\n",
                                health_check_name(c),
                                health_outcome_name(health_check_outcome(r->health, c)));
}

static void identity_metrics(FILE *f, const struct report *r) {
        if (!r->config->cluster)
                return;
        report_metric_head(f, "cluster_identity", "gauge", "1 for the result of the cluster identity check.");
        fprintf(f, "triarch_cluster_identity{result=\"%s\"} 1\n", identity_state_name(r->identity));
}

static void clock_metrics(FILE *f, const struct report *r) {
        if (!r->clock)
                return;
        gauge(f, "clock_correction_seconds",
              "Correction that the time source has yet to apply to the system clock.", r->clock->correction);
        gauge(f, "clock_error_bound_seconds",
              "Error bound of the clock: correction plus root dispersion plus half the root delay.",
              r->clock->error_bound);
        gauge(f, "clock_update_age_seconds", "Time since the last clock update.", r->clock->age);
        gauge(f, "clock_max_offset_seconds", "Configured limit of the clock offset.",
              r->config->time_max_offset_s);
}

static void etcd_metrics(FILE *f, const struct report *r) {
        enum health_outcome last;

        if (!r->etcd)
                return;
        /* A member that is down or in another cluster reports 0. Otherwise no alert would fire when all
         * members are down. */
        last = r->health->item[HEALTH_ETCD].last;
        if (r->etcd->has_leader != ETCD_FLAG_UNKNOWN || last == HEALTH_REFUSED || last == HEALTH_TIMEOUT ||
            last == HEALTH_DOWN)
                gauge(f, "etcd_has_leader", "1 if the local etcd member has a leader.",
                      r->etcd->has_leader == ETCD_FLAG_YES && last != HEALTH_DOWN);
        if (r->etcd->is_learner != ETCD_FLAG_UNKNOWN)
                gauge(f, "etcd_is_learner", "1 if the local etcd member is a learner.", r->etcd->is_learner);
}

/* Writes a size at full precision. Omits the metric if the value is 0, which means unknown. */
static void bytes(FILE *f, const char *name, const char *help, uint64_t value) {
        if (!value)
                return;
        report_metric_head(f, name, "gauge", help);
        fprintf(f, "triarch_%s %" PRIu64 "\n", name, value);
}

static void space_metrics(FILE *f, const struct etcd_space *s) {
        bytes(f, "etcd_size_bytes", "Size of the local etcd database file.", s->size);
        bytes(f, "etcd_size_in_use_bytes",
              "Size of the local etcd database that is in use and would remain after defragmentation.",
              s->in_use);
        bytes(f, "etcd_quota_bytes", "Database size at which the local etcd member rejects writes.",
              s->quota);
}

/* Omits an old measurement, because a hung disk blocks the next one. */
static void disk_metrics(FILE *f, const struct report *r) {
        constexpr uint64_t valid_us = 60000000;

        if (!r->disk.measured_us || r->now_us > r->disk.measured_us + valid_us)
                return;
        report_metric_gauge(f, "etcd_disk_size_bytes", "Size of the file system of etcd's data directory.",
                            (int64_t)r->disk.size);
        report_metric_gauge(
                f, "etcd_disk_free_bytes",
                "Free space for etcd on that file system, including the blocks reserved for root.",
                (int64_t)r->disk.free);
}

/* Writes timestamps, so that an alert can compare them with time(). */
static void certificate_metrics(FILE *f, const struct report *r) {
        const struct expiry *x = r->expiry;

        if (!x || !x->n)
                return;
        report_metric_head(
                f, "certificate_expiry_timestamp_seconds", "gauge",
                "Expiry time of the certificate in seconds since 1970; 0 if the certificate is unreadable.");
        for (size_t i = 0; i < x->n; i++) {
                fputs("triarch_certificate_expiry_timestamp_seconds{name=\"", f);
                report_metric_label(f, x->v[i].name);
                fprintf(f, "\"} %lld\n", (long long)x->v[i].ends);
        }
        report_metric_head(f, "certificates_checked_timestamp_seconds", "gauge",
                           "Time at which the certificates were last read, in seconds since 1970.");
        fprintf(f, "triarch_certificates_checked_timestamp_seconds %lld\n", (long long)x->written);
}

int report_metrics(const struct report *r, char **ret, size_t *ret_size) {
        char *text = NULL;
        size_t size = 0;
        FILE *f = open_memstream(&text, &size);
        bool failed;

        if (!f)
                return -ENOMEM;
        report_metric_head(f, "info", "gauge",
                           "Always 1; the labels give the triarch version and the node name.");
        fputs("triarch_info{version=\"" TRIARCH_VERSION "\",node=\"", f);
        report_metric_label(f, r->config->node_name);
        fputs("\"} 1\n", f);
        gauge(f, "uptime_seconds", "Time since the agent started.",
              (double)(r->now_us - r->started_us) / 1e6);
        class_metrics(f, r);
        check_metrics(f, r);
        identity_metrics(f, r);
        clock_metrics(f, r);
        report_clock_finding_metrics(f, r);
        etcd_metrics(f, r);
        space_metrics(f, &r->space);
        disk_metrics(f, r);
        certificate_metrics(f, r);
        report_conflict_metrics(f, &r->conflicts);
        report_cluster_metrics(f, r);
        report_vip_metrics(f, r);
        report_services_metrics(f, r->services);
        failed = ferror(f);
        if (fclose(f) != 0 || failed) {
                free(text);
                return -ENOMEM;
        }
        *ret = text;
        *ret_size = size;
        return 0;
}
