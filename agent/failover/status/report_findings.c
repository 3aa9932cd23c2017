#include "agent/failover/status/report_findings.h"
#include "agent/failover/status/html.h"
#include "agent/failover/status/report.h"

/* Counts the findings before `end` that have the node and the check of `f`. */
static size_t count_series(const struct node_findings *all, const struct node_finding *f, size_t end) {
        size_t n = 0;

        for (size_t i = 0; i < end; i++)
                n += !strcmp(all->v[i].node, f->node) && !strcmp(all->v[i].check, f->check);
        return n;
}

void report_findings_metrics(FILE *f, const struct node_findings *all) {
        if (!all || all->n == 0)
                return;
        report_metric_head(f, "node_findings", "gauge", "Number of findings of a repeated check on a node.");
        for (size_t i = 0; i < all->n; i++)
                if (count_series(all, &all->v[i], i) == 0)
                        fprintf(f, "triarch_node_findings{node=\"%s\",check=\"%s\"} %zu\n", all->v[i].node,
                                all->v[i].check, count_series(all, &all->v[i], all->n));
}

void report_findings_html(FILE *f, const struct node_findings *all) {
        char nodes[NODE_FINDING_TEXT];

        if (!all || all->n == 0)
                return;
        html_section(f, "findings", "Warnings");
        html(f, "<div class=\"card text\">");
        for (size_t i = 0; i < all->n; i++) {
                if (!node_findings_nodes(all, i, nodes))
                        continue;
                html(f, "<p class=\"message warning\"><b>%s</b> [%s]: ", nodes, all->v[i].check);
                html_prose(f, all->v[i].message);
                if (*all->v[i].command)
                        html(f, "<br>Run on %s: <code>%s</code>", nodes, all->v[i].command);
                html(f, "</p>\n");
        }
        html(f, "</div></section>\n");
}

void report_findings_text(FILE *f, const struct node_findings *all) {
        char nodes[NODE_FINDING_TEXT];

        for (size_t i = 0; all && i < all->n; i++) {
                if (!node_findings_nodes(all, i, nodes))
                        continue;
                fprintf(f, "warning  %s [%s]: %s\n", nodes, all->v[i].check, all->v[i].message);
                if (*all->v[i].command)
                        fprintf(f, "         Run on %s: %s\n", nodes, all->v[i].command);
        }
}
