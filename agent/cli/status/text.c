#include "agent/cli/change/summary.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/health/checks.h"
#include "agent/failover/status/html.h"
#include "agent/failover/status/report_findings.h"
#include "agent/failover/status/report_nodes.h"
#include "agent/failover/status/verdict_components.h"
#include "agent/failover/status/verdict_takeover.h"
#include "agent/lifecycle/shutdown/resume.h"

#define MANUAL    "/usr/share/doc/triarch/docs/operations/"
#define TO_RESUME "To resume now, run `triarch cluster shutdown --cancel`.\n"

/* ---- from the report ---- */

static bool is_in_table(const struct status_node_health *h, const struct status_health_check *c) {
        return h->fault && !strcmp(health_check_name(health_fault_check(h->fault)), c->name);
}

/* Prints the checks of this node: all of them, or only the faults that the table of the masters lacks. */
static void print_checks(FILE *f, const struct status_node_health *h, bool all) {
        struct table t = { .columns = 3, .indent = 2 };

        if (all)
                fprintf(f, "health   %s: %s\n", h->class, h->reason);
        for (size_t i = 0; i < h->checks.n; i++) {
                const struct status_health_check *c = &h->checks.v[i];
                const char *now = c->last_detail;

                if (!all && (!strcmp(c->class, "healthy") || is_in_table(h, c)))
                        continue;
                TABLE_CELLS(&t, c->name, c->class);
                if (!all)
                        table_cell(&t, "%.*s", health_plain_length(c->reason), c->reason);
                else
                        table_cell(&t, "%s%s%s%s", c->reason, *now ? " (now: " : "", now, *now ? ")" : "");
        }
        if (!all && t.n > 0)
                fputs("checks   failing on this node\n", f);
        table_flush(&t, f);
}

static void print_failure(FILE *f, const struct loss_state *s, const struct loss_entry *x) {
        const struct node_description d = report_node_describe(s, x);
        const time_t age_s = time(NULL) - x->since;

        fprintf(f, "node     %s is %s", x->name, d.state);
        if (x->since && age_s >= 0)
                fprintf(f, " (%s)", html_duration(age_s).v);
        fprintf(f, ": %s\n         action: %s\n", d.evidence, d.action);
}

static bool has_wrong_clock(const struct node_findings *all, const char *node) {
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].check, NODE_FINDING_CLOCK) && !strcmp(all->v[i].node, node))
                        return true;
        return false;
}

static void print_advice(FILE *f, const struct loss_state *s) {
        if (s->n == LOSS_STATE_NODES)
                fprintf(f, "         %u of %u nodes are not ready. `triarch node list` shows all of them\n",
                        s->not_ready, s->nodes);
        if (s->n == 1 && s->v[0].lease_stale && !s->v[0].out_of_service)
                fprintf(f,
                        "         If it is powered off, free its stateful pods with `triarch node "
                        "out-of-service %s`\n",
                        s->v[0].name);
        if (s->n > 0)
                fputs("         See " MANUAL "node-failures.md\n", f);
}

static void print_nodes(FILE *f, const struct status_report *r, const struct node_findings *findings,
                        bool verbose) {
        const struct loss_state *s = &r->nodes;

        if (r->nodes_unknown)
                fputs("nodes    unknown: triarch-dns.service is not running, or cannot reach the API. Check "
                      "`journalctl -u triarch-dns`\n",
                      f);
        if (!r->has_nodes)
                return;
        for (size_t i = 0; i < s->n; i++)
                print_failure(f, s, &s->v[i]);
        if (s->n != 1 || !has_wrong_clock(findings, s->v[0].name))
                print_advice(f, s);
        for (size_t i = 0; i < s->not_answering.n; i++)
                fprintf(f,
                        "node     %s is Ready, but does not answer at its node IP, so `kubectl logs` fails "
                        "there. "
                        "If its address has changed, `triarch status` on it shows what to do. Otherwise "
                        "check "
                        "the route to it, and TCP port 10250\n",
                        s->not_answering.v[i]);
        for (size_t i = 0; i < s->pressured.n; i++)
                fprintf(f,
                        "node     %s is under disk pressure, so its kubelet evicts pods. Free up disk space "
                        "there\n",
                        s->pressured.v[i]);
        if (verbose || report_nodes_limitation(s))
                fprintf(f, "failover %s\n", report_nodes_limitation(s) ?: "nodeFailover is `enabled`");
}

static void print_balance(FILE *f, const struct status_report *r, bool verbose) {
        if (*r->balance.problem)
                fprintf(f, "balance  connections are not load-balanced: %s\n", r->balance.problem);
        if (!verbose || !r->balance.spreads)
                return;
        fputs("balance  new connections are load-balanced across", f);
        for (size_t i = 0; i < r->balance.targets.n; i++)
                fprintf(f, "%s %s", i ? "," : "", r->balance.targets.v[i]);
        fputc('\n', f);
}

static void print_history(FILE *f, const struct status_report *r) {
        fputs("history\n", f);
        for (size_t i = 0; i < r->history.n; i++) {
                const struct status_event *e = &r->history.v[i];

                fprintf(f, "  %s  %-6s ", e->time, strcmp(e->what, "class") ? e->what : "health");
                if (*e->to)
                        fprintf(f, "%s -> %s: ", e->from, e->to);
                fprintf(f, "%s\n", e->reason);
        }
}

/* ---- from the findings ---- */

static void print_capacity(FILE *f, const struct capacity *capacity, bool always) {
        const long long nodes = (long long)capacity->nodes;
        const long long most = capacity->max_nodes == UINT_MAX ? 0 : capacity->max_nodes;

        if (!always && !status_capacity_warning(capacity))
                return;
        fprintf(f, "nodes    %lld", nodes);
        if (most)
                fprintf(f, "; the pod network has ranges for %lld", most);
        fputc('\n', f);
        if (capacity->pod_network_low) {
                if (nodes < most)
                        fprintf(f, "warning  only %lld more node%s can get a pod CIDR", most - nodes,
                                most - nodes == 1 ? "" : "s");
                else
                        fputs("warning  no further node can get a pod CIDR", f);
                fputs(", and the pod network cannot be enlarged. Delete unused Node objects, or plan a new "
                      "cluster\n",
                      f);
        }
        for (size_t i = 0; i < capacity->n_defaults; i++)
                fprintf(f, "%s%s", i ? ", " : "warning  default limits are in use for ",
                        capacity->defaults[i]);
        if (capacity->n_defaults)
                fputs(". Raise them with `triarch config apply`\n", f);
        if (status_capacity_warning(capacity))
                fputs("         See " MANUAL "large-clusters.md\n", f);
}

void status_snapshot_text(FILE *f, const struct status_snapshot *snapshot) {
        char text[SNAPSHOT_TEXT];

        if (!snapshot->expected)
                return;
        if (!snapshot->exists)
                fputs("snapshot none yet; triarch-snapshot.timer takes one every day\n", f);
        else
                fprintf(f, "snapshot %s old%s\n", snapshot_age_text(time(NULL) - snapshot->age_s, text),
                        status_snapshot_is_overdue(snapshot)
                                ? "; the daily snapshot is overdue. See: journalctl -u triarch-snapshot"
                                : "");
}

static void print_shutdown(FILE *f, const struct status_shutdown *shutdown) {
        if (shutdown->state == SHUTDOWN_RESUMING)
                fputs("Cluster is resuming after a shutdown, on each node that is ready. Start or remove any "
                      "other node. If all are ready, see `journalctl -u triarch-watch`.\n",
                      f);
        else if (shutdown->restarted > 0)
                fprintf(f,
                        "Cluster is starting after a shutdown: %d of %d nodes have restarted. The "
                        "applications start within %d minutes after the first node that can run them.\n",
                        shutdown->restarted, shutdown->nodes, SHUTDOWN_WAIT_S / 60);
        else if (shutdown->state == SHUTDOWN_STOPPED)
                fputs("Cluster is shut down, and resumes when the machines have restarted. " TO_RESUME, f);
        else if (shutdown->state != SHUTDOWN_NONE)
                fputs("Cluster is shutting down, and applications may still be running. " TO_RESUME, f);
}

static void print_rollout(FILE *f, const struct change_summary *rollout, bool verbose) {
        const bool workers_behind = rollout->workers.updated != rollout->workers.total;

        if (verbose || rollout->running || rollout->failed || workers_behind)
                change_summary_print(f, "config   ", rollout);
}

/* ---- the whole text ---- */

/* The advice for this master's damaged member or lost files replaces any other. */
static void print_verdict(FILE *f, const struct status_verdict *verdict,
                          const struct status_findings *found) {
        const struct status_repair *repair = &found->repair;
        const bool damaged_here = (repair->state && repair->local) || found->recovery.cause;

        clean_line(f, "%s", verdict->line);
        if (found->recovery.cause)
                clean_line(f, "%s. %s.", found->recovery.problem, found->recovery.advice);
        if (repair->state)
                clean_line(f, "%s. %s.", repair->problem, repair->advice);
        if (*verdict->note && !damaged_here)
                clean_line(f, "%s", verdict->note);
}

/* Prints the problems of the components and the masters' Nodes, except the one that the verdict has. */
static void print_problems(FILE *f, const struct status_cluster *c, const struct status_verdict *verdict) {
        struct status_problem p;

        for (size_t i = 0; status_problem_at(c, i, &p); i++)
                if (!strstr(verdict->line, p.text))
                        clean_line(f, "problem  %s", p.text);
        for (size_t i = 0; i < c->conflicts.n; i++) {
                const struct conflict_text text = conflict_text(&c->conflicts.v[i]);

                if (!strstr(verdict->line, text.message))
                        clean_line(f, "problem  %s", text.message);
        }
}

static void print_takeover(FILE *f, const struct status_cluster *c, const struct status_verdict *verdict,
                           bool verbose) {
        struct takeover_finding finding;

        for (size_t i = 0; i < c->takeover.n; i++)
                if (verbose)
                        fprintf(f, "takeover %s\n", c->takeover.v[i].message);
                else if (takeover_finding_at(c, i, &finding) && !finding.is_known &&
                         !strstr(verdict->line, finding.text))
                        fprintf(f, "takeover %s. %s\n", finding.text, finding.advice);
}

/* Prints everything below the table. Rejected datagrams are only of interest while something is wrong. */
static void print_details(FILE *f, const struct status *s, bool healthy) {
        const struct status_findings *found = &s->found;
        const struct status_report *r = s->report;
        const bool verbose = s->options.verbose;

        if (verbose)
                status_vip_details(f, r);
        status_endpoint_text(f, &found->endpoint);
        status_vip_keys_text(f, r, verbose || !healthy);
        print_checks(f, &r->health, verbose);
        if (r->clock_faulty && (r->clocks.n == 0 || r->clocks.v->reference == CLOCK_BY_TIME_SOURCE))
                fprintf(f, "clock    %s\n", r->clock_times);
        status_etcd_text(f, s, verbose);
        print_nodes(f, r, &found->nodes, verbose);
        status_addons_text(f, &found->addons, verbose);
        if (found->has_capacity)
                print_capacity(f, &found->capacity, verbose);
        status_certs_text(f, &found->certs);
        status_snapshot_text(f, &found->snapshot);
        print_rollout(f, &found->rollout.summary, verbose);
        if (*found->end_of_life.notice)
                fprintf(f, "version  %s\n", found->end_of_life.notice);
        print_balance(f, r, verbose);
        status_services_text(f, &r->services, verbose);
        if (verbose)
                print_history(f, r);
}

void status_text(FILE *f, const struct status *s) {
        struct status_cluster cluster;
        struct status_verdict verdict;

        status_masters_read(s, &cluster);
        status_verdict(&cluster, &verdict);
        print_shutdown(f, &s->found.shutdown);
        print_verdict(f, &verdict, &s->found);
        if (!s->report)
                return;
        fputc('\n', f);
        status_masters_text(f, &cluster, s->report);
        fputc('\n', f);
        if (status_clock_is_cause(&cluster) && !s->options.verbose) {
                fputs("The other findings are omitted, because a wrong clock causes false ones. "
                      "`triarch status -v` shows them.\n",
                      f);
                return;
        }
        for (size_t i = 0; i < s->found.pods.n; i++)
                clean_line(f, "cause    %s", s->found.pods.v[i].cause);
        print_problems(f, &cluster, &verdict);
        print_takeover(f, &cluster, &verdict, s->options.verbose);
        if (!verdict.unavailable || s->options.verbose) /* an outage explains them all */
                status_unknown_text(f, &cluster.facts, &verdict);
        report_findings_text(f, &s->found.nodes);
        print_details(f, s, verdict.healthy);
}
