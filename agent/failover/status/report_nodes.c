#include "agent/failover/status/report_nodes.h"
#include "agent/base/util/text.h"
#include "agent/failover/status/report.h"

/* ---- text ---- */

static const char *main_state(const struct loss_entry *x) {
        return x->out_of_service ? "out of service" : x->action != LOSS_NONE ? "unreachable" : "not ready";
}

static const char *action_text(const struct loss_entry *x) {
        static const char *const texts[LOSS_ACTIONS] = {
                [LOSS_NONE] = "left to Kubernetes",
                [LOSS_REPORTED] = "only CoreDNS fails over; other pods are left to Kubernetes",
                [LOSS_TOO_MANY] = "left to Kubernetes, because too many nodes are unreachable",
                [LOSS_HELD_DOWN] = "its endpoints stay for now, because it had only just returned",
                [LOSS_BLOCKED] = "failed to withdraw some of its endpoints. See `triarch logs node-failover`",
                [LOSS_WITHDRAWN] = "its endpoints are withdrawn from the Services",
                [LOSS_NOT_READY] = "its endpoints are withdrawn, and the Node is marked as not ready",
        };

        if (!x->out_of_service)
                return texts[x->action];
        return x->ready && x->action == LOSS_NONE ? "it gets no pods until the taint is removed"
                                                  : "Kubernetes deletes its pods and detaches their volumes";
}

struct node_description report_node_describe(const struct loss_state *s, const struct loss_entry *x) {
        struct node_description d = { .action = action_text(x) };

        snprintf(d.state, sizeof d.state, "%s%s", main_state(x),
                 !x->ready && (x->out_of_service || x->action != LOSS_NONE) ? ", not ready" : "");
        if (x->action == LOSS_NONE)
                snprintf(d.evidence, sizeof d.evidence, "%s",
                         x->ready ? "the Node has the taint " OUT_OF_SERVICE_TAINT
                                  : "Kubernetes reports the Node as not ready");
        else if (x->votes == 0) /* the verdict is older than this member's service */
                snprintf(d.evidence, sizeof d.evidence, "a majority of the members got no answer");
        else
                snprintf(d.evidence, sizeof d.evidence, "%u of %u members get no answer%s", x->votes,
                         s->members, x->lease_stale ? ", and its kubelet has not renewed its Lease" : "");
        return d;
}

void report_nodes_warning(const struct loss_state *s, char *out, size_t size) {
        snprintf(out, size, "%s", s ? "" : "The state of the nodes is unknown");
        if (s && s->n == 0 && s->not_answering.n > 0)
                text_append(out, size, "Node %s is Ready, but does not answer at its node IP",
                            s->not_answering.v[0]);
        else if (s && s->n == 0 && s->pressured.n > 0)
                text_append(out, size, "Node %s is under disk pressure", s->pressured.v[0]);
        if (!s || s->n == 0)
                return;
        text_append(out, size, "Node %s is %s", s->v[0].name, main_state(&s->v[0]));
        if (s->n > 1)
                text_append(out, size, ", and %s%zu more need%s attention",
                            s->n == LOSS_STATE_NODES ? "at least " : "", s->n - 1, s->n == 2 ? "s" : "");
}

const char *report_nodes_limitation(const struct loss_state *s) {
#define STAY "a dead node's pods stay in their Services for about a minute"
        if (s->mode == NODE_FAILOVER_REPORT)
                return "nodeFailover is `report`: " STAY
                       ". To remove them within seconds, set it to `enabled`";
        if (s->mode == NODE_FAILOVER_DISABLED)
                return "nodeFailover is `disabled`: nodes are not probed, and " STAY;
        return s->too_large ? "nodeFailover exceeds its limits: in some or all namespaces, " STAY : NULL;
#undef STAY
}

/* ---- JSON ---- */

json_t *report_nodes_json(const struct loss_state *s) {
        json_t *o = s ? loss_state_json(s) : json_null();

        for (size_t i = 0; s && i < s->n; i++) {
                const struct node_description d = report_node_describe(s, &s->v[i]);

                json_object_set_new(json_array_get(json_object_get(o, "failures"), i), "message",
                                    json_sprintf("%s: %s", d.evidence, d.action));
        }
        return o;
}

/* ---- metrics ---- */

static void begin_sample(FILE *f, const char *name, const struct loss_entry *x) {
        fprintf(f, "triarch_%s{node=\"", name);
        report_metric_label(f, x->name);
        fputc('"', f);
}

static void failure_metrics(FILE *f, const struct loss_state *s) {
        report_metric_head(f, "node_failure_info", "gauge",
                           "Always 1, for each of up to 64 failed nodes. The evidence is probe, "
                           "probe-and-lease, condition or taint.");
        for (const struct loss_entry *x = s->v; x < s->v + s->n; x++) {
                const char *probed = x->lease_stale ? "probe-and-lease" : "probe",
                           *reported = x->ready ? "taint" : "condition";

                begin_sample(f, "node_failure_info", x);
                fprintf(f, ",evidence=\"%s\",action=\"%s\"} 1\n", x->action != LOSS_NONE ? probed : reported,
                        x->out_of_service ? "out-of-service" : loss_action_words[x->action]);
        }
        report_metric_head(f, "node_failure_votes", "gauge",
                           "Number of members that got no answer from the failed node.");
        for (const struct loss_entry *x = s->v; x < s->v + s->n; x++) {
                begin_sample(f, "node_failure_votes", x);
                fprintf(f, "} %u\n", x->votes);
        }
}

void report_nodes_metrics(FILE *f, const struct loss_state *s) {
        report_metric_gauge(f, "nodes_watched",
                            "1 if triarch-dns.service has reported on the nodes within a minute.", s != NULL);
        if (!s)
                return;
        report_metric_gauge(f, "nodes", "Number of nodes in the cluster.", s->nodes);
        report_metric_gauge(f, "nodes_not_ready", "Number of nodes that are not ready.", s->not_ready);
        report_metric_gauge(f, "nodes_unreachable",
                            "Number of nodes from which a majority of the members gets no answer.",
                            s->unreachable);
        report_metric_head(f, "node_failover_mode", "gauge",
                           "The setting nodeFailover: 1 for its value, otherwise 0.");
        for (unsigned mode = 0; mode < LOSS_MODES; mode++)
                fprintf(f, "triarch_node_failover_mode{mode=\"%s\"} %d\n", loss_mode_words[mode],
                        s->mode == mode);
        failure_metrics(f, s);
}
