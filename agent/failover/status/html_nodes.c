/* The status page's section for the nodes that are unreachable or not ready. */
#include "agent/failover/status/html_page.h"

static void failure(FILE *f, const struct html_view *v, const struct loss_entry *x) {
        const struct node_description d = report_node_describe(v->report->nodes, x);

        html(f, "<li><span><b>%s</b></span><span><span class=\"reason bad\">%s</span>", x->name, d.state);
        if (x->since) {
                html(f, "<br>since ");
                html_time(f, x->since, v->now_s);
        }
        html(f, "</span><span>%s</span><span>%s</span></li>\n", d.evidence, d.action);
}

static void card(FILE *f, const struct html_view *v, const struct loss_state *s) {
        if (s->n > 0) {
                html(f, "<ul class=\"services nodes\">\n<li "
                        "class=\"headings\"><span>Node</span><span>State</span>"
                        "<span>Evidence</span><span>Action</span></li>\n");
                for (size_t i = 0; i < s->n; i++)
                        failure(f, v, &s->v[i]);
                html(f, "</ul>");
        }
        html(f, "<p class=\"more\">Nodes: %d. Not ready: %d. Unreachable: %d. ", (int)s->nodes,
             (int)s->not_ready, (int)s->unreachable);
        html_prose(f, report_nodes_limitation(s) ?: "nodeFailover is `enabled`");
        html(f, ".</p>");
}

void html_nodes(FILE *f, const struct html_view *v) {
        if (!v->report->config->cluster)
                return;
        html_section(f, "nodes", "Nodes");
        html(f, "<div class=\"card\">");
        if (v->report->nodes)
                card(f, v, v->report->nodes);
        else
                html(f, "<p class=\"more\">Unknown: <code>triarch-dns.service</code> is not running, or "
                        "cannot reach the API.</p>");
        html(f, "</div></section>\n");
}
