#include "agent/cli/status/nodes.h"
#include "agent/failover/status/html.h"
#include "agent/failover/status/report_nodes.h"

#define MANUAL "/usr/share/doc/triarch/docs/operations/node-failures.md"

/* An older agent omits the field. */
static bool is_unknown(const json_t *report) {
        return json_is_null(json_object_get(report, "nodes")) &&
               json_is_object(json_object_get(report, "cluster"));
}

void status_nodes_warning(const json_t *report, char *out, size_t size) {
        struct loss_state s;

        if (loss_state_read(json_object_get(report, "nodes"), &s) == 0)
                report_nodes_warning(&s, out, size);
        else if (is_unknown(report))
                report_nodes_warning(NULL, out, size);
        else
                *out = '\0';
}

static void print_failure(FILE *f, const struct loss_state *s, const struct loss_entry *x) {
        const struct node_description d = report_node_describe(s, x);
        const time_t age_s = time(NULL) - x->since;

        fprintf(f, "node     %s is %s", x->name, d.state);
        if (x->since && age_s >= 0)
                fprintf(f, " (%s)", html_duration(age_s).v);
        fprintf(f, ": %s\n         action: %s\n", d.evidence, d.action);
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
                fputs("         See " MANUAL "\n", f);
}

void status_nodes_text(FILE *f, const json_t *report, bool verbose) {
        struct loss_state s;

        if (is_unknown(report))
                fputs("nodes    unknown: triarch-dns.service is not running, or cannot reach the API. Check "
                      "`journalctl -u triarch-dns`\n",
                      f);
        if (loss_state_read(json_object_get(report, "nodes"), &s) < 0)
                return;
        for (size_t i = 0; i < s.n; i++)
                print_failure(f, &s, &s.v[i]);
        print_advice(f, &s);
        if (verbose || report_nodes_limitation(&s))
                fprintf(f, "failover %s\n", report_nodes_limitation(&s) ?: "nodeFailover is `enabled`");
}
