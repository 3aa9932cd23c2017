/* The status page's verdict, nodes, Service addresses and events, and the order of its sections. */
#include "agent/failover/status/html_page.h"
#include "agent/failover/status/report_findings.h"
#include <ctype.h>
#include <errno.h>

enum { EVENTS_OPEN = 8 };

enum look { LOOK_HEALTHY, LOOK_NODES, LOOK_ATTENTION, LOOK_UNKNOWN, LOOK_UNAVAILABLE };
#define EXCLAMATION_MARK "M12 7v6.5m0 3.4v.1"
static const struct html_style styles[] = {
        [LOOK_HEALTHY] = { HTML_GOOD, "Healthy", "1a7f4b", "m7 12.5 3.3 3.3L17 9" },
        [LOOK_NODES] = { HTML_WARNING, "Check the nodes", "c27a00", EXCLAMATION_MARK },
        [LOOK_ATTENTION] = { HTML_WARNING, "Needs attention", "c27a00", EXCLAMATION_MARK },
        [LOOK_UNKNOWN] = { HTML_WARNING, "Partly unknown", "c27a00", EXCLAMATION_MARK },
        [LOOK_UNAVAILABLE] = { HTML_BAD, "Unavailable", "cf2e2e", "m8.3 8.3 7.4 7.4m0-7.4-7.4 7.4" },
};

/* The tab's title must not contradict the heading, which may call the control plane healthy. */
static enum look look_of(const struct status_cluster *c, const struct status_verdict *verdict) {
        const char *healthy = strstr(verdict->line, " is healthy");

        if (verdict->unavailable)
                return LOOK_UNAVAILABLE;
        if (verdict->healthy)
                return LOOK_HEALTHY;
        if (verdict->unknown)
                return LOOK_UNKNOWN;
        if (*c->nodes && healthy && healthy < verdict->line + strcspn(verdict->line, ":."))
                return LOOK_NODES;
        return LOOK_ATTENTION;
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
                   const struct html_style *style) {
        char *rest = verdict->line + strcspn(verdict->line, ":.");

        if (*rest)
                *rest++ = '\0';
        rest += strspn(rest, " ");
        if (!begins_with_name(&v->cluster.status, rest) && strncmp(rest, "etcd", 4) != 0)
                *rest = (char)toupper((unsigned char)*rest);
        html(f,
             "<section id=\"verdict\" class=\"%s\"><svg viewBox=\"0 0 24 24\" role=\"img\" aria-label=\"%s\">"
             "<circle cx=\"12\" cy=\"12\" r=\"12\"/><path d=\"%s\"/></svg><div>"
             "<p class=\"if-stale\">Last known state</p><h1>%s</h1><p>",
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
        html(f, "</span><span>%s</span><span>", d.evidence);
        html_prose(f, d.action);
        html(f, "</span></li>\n");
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
        html_prose(f, e->reason);
        html(f, "</p></li>");
}

/* Shows the newest events, or all of them on request. */
static void events(FILE *f, const struct html_view *v) {
        const struct history *h = v->report->history;
        size_t n = history_count(h), shown = v->query.all || n < EVENTS_OPEN ? n : EVENTS_OPEN;

        html_section(f, "events", "Events on this node");
        html(f, "<div class=\"card\"><ol class=\"log\">\n");
        for (size_t i = 0; i < shown; i++)
                event(f, v, history_at(h, n - 1 - i));
        html(f, "</ol>");
        if (n > EVENTS_OPEN)
                html_show_all(f, v, (int)n, "events", "events");
        html(f, "</div></section>\n");
}

static void write_page(FILE *f, const struct html_view *v) {
        static void (*const sections[])(FILE *f, const struct html_view *v) = {
                html_vips, html_masters, html_nodes, html_services, html_rollout, html_timeline, events,
        };
        struct status_verdict verdict;
        const struct html_style *style;

        status_verdict(&v->cluster.status, &verdict);
        style = &styles[look_of(&v->cluster.status, &verdict)];
        html_frame_begin(f, v, style);
        banner(f, v, &verdict, style);
        if (!status_clock_is_cause(&v->cluster.status))
                report_findings_html(f, v->report->findings);
        for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
                sections[i](f, v);
        html_frame_end(f);
}

int html_page(const struct report *r, const struct html_options *options, char **ret, size_t *ret_size) {
        struct html_view v = { .report = r, .now_s = r->wall.tv_sec, .query = html_query_of(options) };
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
