/* The frame of the status page, its verdict and its list of events. */
#include "agent/failover/status/html_page.h"
#include "agent/failover/status/report_findings.h"
#include <ctype.h>
#include <errno.h>

enum { REFRESH_S = 5, EVENTS_OPEN = 8 };

/* The page carries its style sheet, so that it needs no other file. */
static const char style_sheet[] = {
#embed "html_page.css" suffix(, 0)
};

#define LOGO                                                                                                 \
        "<path d='M12 5 4.5 18.5h15z' fill='none' stroke-width='2'/><circle cx='12' cy='5' r='3'/>"          \
        "<circle cx='4.5' cy='18.5' r='3'/><circle cx='19.5' cy='18.5' r='3'/>"

static const struct style {
        enum html_tone tone;
        const char *word, *color, *icon; /* the color of the tab's icon; an SVG path */
} styles[] = {
        { HTML_GOOD, "Healthy", "1a7f4b", "m7 12.5 3.3 3.3L17 9" },
        { HTML_WARNING, "Needs attention", "c27a00", "M12 7v6.5m0 3.4v.1" },
        { HTML_BAD, "Unavailable", "cf2e2e", "m8.3 8.3 7.4 7.4m0-7.4-7.4 7.4" },
};

static void head(FILE *f, const struct html_view *v, const struct style *style) {
        const struct config *c = v->report->config;

        html(f, "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
                "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n");
        if (!v->paused)
                html(f, "<meta http-equiv=\"refresh\" content=\"%d\">\n", REFRESH_S);
        html(f, "<title>%s · %s · triarch</title>\n", style->word, c->node_name);
        html(f,
             "<link rel=\"icon\" href=\"data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' "
             "viewBox='0 0 24 24' fill='%%23%s' stroke='%%23%s'>" LOGO "</svg>\">\n",
             style->color, style->color);
        fprintf(f, "<style>%s</style></head><body>\n", style_sheet);
        html(f,
             "<header><div class=\"brand\"><svg viewBox=\"0 0 24 24\" aria-hidden=\"true\">" LOGO
             "</svg><b>triarch</b><span>%s</span></div><p><span>As seen by <b>%s</b> at ",
             c->cluster_name && strcmp(c->cluster_name, "triarch") != 0 ? c->cluster_name : "", c->node_name);
        html_time(f, v->now_s, v->now_s);
        html(f, " UTC</span><a class=\"button\" href=\"?%s%s%srefresh=%s\">%s</a></p></header>\n<main>\n",
             *v->range ? "range=" : "", v->range, *v->range ? "&" : "", v->paused ? "on" : "off",
             v->paused ? "Resume updates" : "Pause updates");
}

static bool begins_with_name(const struct status_cluster *c, const char *text) {
        for (size_t i = 0; i < c->n; i++)
                if (!strncmp(text, status_master_name(&c->masters[i]),
                             strlen(status_master_name(&c->masters[i]))))
                        return true;
        return false;
}

/* A note may end with a command to copy. */
static void note(FILE *f, char *text) {
        char *command = strstr(text, ": triarch ");

        if (command)
                command[1] = '\0';
        html(f, "<p>");
        html_prose(f, text);
        if (command)
                html(f, " <code>%s</code>", command + 2);
        html(f, "</p>");
}

/* Makes the first clause of the verdict the heading, and the rest a sentence below it. */
static void banner(FILE *f, const struct html_view *v, struct status_verdict *verdict,
                   const struct style *style) {
        char *rest = verdict->line + strcspn(verdict->line, ":.");

        if (*rest)
                *rest++ = '\0';
        rest += strspn(rest, " ");
        if (!begins_with_name(&v->cluster.status, rest) && strncmp(rest, "etcd", 4) != 0)
                *rest = (char)toupper((unsigned char)*rest);
        html(f,
             "<section id=\"verdict\" class=\"%s\"><svg viewBox=\"0 0 24 24\" role=\"img\" aria-label=\"%s\">"
             "<circle cx=\"12\" cy=\"12\" r=\"12\"/><path d=\"%s\"/></svg><div><h1>%s</h1><p>",
             html_tone(style->tone), style->word, style->icon, verdict->line);
        html_prose(f, rest);
        html(f, "</p>");
        if (*verdict->note)
                note(f, verdict->note);
        html(f, "</div></section>\n");
}

/* ---- nodes that are unreachable or not ready ---- */

static void node_failure(FILE *f, const struct html_view *v, const struct loss_entry *x) {
        const struct node_description d = report_node_describe(v->report->nodes, x);

        html(f, "<li><span><b>%s</b></span><span><span class=\"reason bad\">%s</span>", x->name, d.state);
        if (x->since) {
                html(f, "<br>since ");
                html_time(f, x->since, v->now_s);
        }
        html(f, "</span><span>%s</span><span>%s</span></li>\n", d.evidence, d.action);
}

static void node_card(FILE *f, const struct html_view *v, const struct loss_state *s) {
        if (s->n > 0) {
                html(f, "<ul class=\"services nodes\">\n<li "
                        "class=\"headings\"><span>Node</span><span>State</span>"
                        "<span>Evidence</span><span>Action</span></li>\n");
                for (size_t i = 0; i < s->n; i++)
                        node_failure(f, v, &s->v[i]);
                html(f, "</ul>");
        }
        html(f, "<p class=\"more\">Nodes: %d. Not ready: %d. Unreachable: %d. ", (int)s->nodes,
             (int)s->not_ready, (int)s->unreachable);
        html_prose(f, report_nodes_limitation(s) ?: "nodeFailover is `enabled`");
        html(f, ".</p>");
}

static void html_nodes(FILE *f, const struct html_view *v) {
        if (!v->report->config->cluster)
                return;
        html_section(f, "nodes", "Nodes");
        html(f, "<div class=\"card\">");
        if (v->report->nodes)
                node_card(f, v, v->report->nodes);
        else
                html(f, "<p class=\"more\">Unknown: <code>triarch-dns.service</code> is not running, or "
                        "cannot reach the API.</p>");
        html(f, "</div></section>\n");
}

/* ---- the addresses of Services ---- */

static enum html_tone address_tone(const struct report_service_address *a) {
        if (placement_drops_traffic(a->reason))
                return HTML_BAD;
        return a->reason == PLACED_ON_DEGRADED ? HTML_WARNING : HTML_NEUTRAL;
}

static void address(FILE *f, const struct report_services *s, const struct report_service_address *a) {
        html(f, "<li><span class=\"ip\">%s</span><span>", vrrp_ip_text(&a->ip).v);
        if (*a->service)
                html(f, "<b>%s</b> %s", a->service, a->policy);
        else
                html(f, "%s", s->table ? "unassigned" : "Service unknown");
        for (size_t i = 0; s->table && i < s->table->n_shared; i++)
                if (vrrp_ip_equal(&s->table->shared[i].ip, &a->ip))
                        html(f, "<br><b>%s</b>", s->table->shared[i].service);
        html(f, "</span><span>%s</span><span class=\"reason %s\">%s</span></li>\n",
             *a->owner ? a->owner : "no holder", html_tone(address_tone(a)),
             placement_reason_text(a->reason));
}

static void refusals(FILE *f, const struct service_table *t) {
        char text[REFUSAL_TEXT_SIZE];

        for (size_t i = 0; i < t->n_refusals; i++) {
                html(f, "<p class=\"message warning\"><b>%s</b>: ", t->refusals[i].service);
                html_prose(f, refusal_text(&t->refusals[i].refusal, text));
                html(f, "</p>\n");
        }
        if (t->refused > t->n_refusals)
                html(f, "<p class=\"more\">%d more Services were refused. See their events.</p>\n",
                     (int)(t->refused - t->n_refusals));
}

static void html_services(FILE *f, const struct html_view *v) {
        const struct report_services *s = v->report->services;

        if (!s)
                return;
        html_section(f, "services", "Service addresses");
        html(f, "<div class=\"card\"><ul class=\"services\">\n"
                "<li class=\"headings\"><span>Address</span><span>Service and traffic policy</span>"
                "<span>Held by</span><span>Reason</span></li>\n");
        for (size_t i = 0; i < s->n; i++)
                address(f, s, &s->v[i]);
        html(f, "</ul>");
        if (s->table)
                refusals(f, s->table);
        if (*s->problem) {
                html(f, "<p class=\"message bad\">This master: ");
                html_prose(f, s->problem);
                html(f, "</p>\n");
        }
        html(f, "</div></section>\n");
}

/* ---- the events, and the whole page ---- */

static void event(FILE *f, const struct html_view *v, const struct history_event *e) {
        static const char *const kinds[][2] = {
                { "state", "VIP" },
                { "class", "health" },
                { "list", "members" },
                { "withheld", "fault withheld" },
        };
        const char *kind = e->what;

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (!strcmp(e->what, kinds[i][0]))
                        kind = kinds[i][1];
        html(f, "<li>");
        html_time(f, e->wall.tv_sec, v->now_s);
        html(f, "<span class=\"kind\">%s</span><p>", kind);
        if (*e->to)
                html(f, "<b>%s → %s</b> ", e->from, e->to);
        html(f, "%s</p></li>\n", e->reason);
}

/* Shows the newest events, or all of them while updates are paused. */
static void events(FILE *f, const struct html_view *v) {
        const struct history *h = v->report->history;
        size_t n = history_count(h), shown = v->paused || n < EVENTS_OPEN ? n : EVENTS_OPEN;

        html_section(f, "events", "Events on this node");
        html(f, "<div class=\"card\"><ol class=\"log\">\n");
        for (size_t i = 0; i < shown; i++)
                event(f, v, history_at(h, n - 1 - i));
        html(f, "</ol>");
        if (shown < n)
                html(f, "<p class=\"more\"><a href=\"?refresh=off#events\">Show all %d events</a></p>",
                     (int)n);
        html(f, "</div></section>\n");
}

static void write_page(FILE *f, const struct html_view *v) {
        static void (*const sections[])(FILE * f, const struct html_view *v) = {
                html_vips, html_masters, html_nodes, html_services, html_rollout, html_timeline, events,
        };
        struct status_verdict verdict;
        const struct style *style;

        status_verdict(&v->cluster.status, &verdict);
        style = &styles[verdict.unavailable ? 2 : verdict.healthy ? 0 : 1];
        head(f, v, style);
        banner(f, v, &verdict, style);
        if (!status_clock_is_cause(&v->cluster.status))
                report_findings_html(f, v->report->findings);
        for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
                sections[i](f, v);
        html(f, "</main><footer>Read-only. Times are in UTC. For more, run <code>triarch status -v</code> as "
                "root. <a href=\"metrics\">Metrics</a></footer></body></html>\n");
}

int html_page(const struct report *r, const struct html_options *options, char **ret, size_t *ret_size) {
        struct html_view v = { .report = r,
                               .now_s = r->wall.tv_sec,
                               .range = html_range(options->range),
                               .paused = options->refresh && !strcmp(options->refresh, "off") };
        CLEANUP(freep) char *text = NULL;
        FILE *f = open_memstream(&text, ret_size);
        bool failed;

        if (!f)
                return -ENOMEM;
        report_cluster(r, &v.cluster);
        write_page(f, &v);
        failed = ferror(f);
        if (fclose(f) != 0 || failed)
                return -ENOMEM;
        *ret = TAKE_PTR(text);
        return 0;
}
