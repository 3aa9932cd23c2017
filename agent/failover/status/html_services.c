/* The status page's section for the addresses of Services. */
#include "agent/failover/status/html_page.h"

static enum html_tone tone_of(const struct report_service_address *a) {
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
             *a->owner ? a->owner : "no owner", html_tone(tone_of(a)), placement_reason_text(a->reason));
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

void html_services(FILE *f, const struct html_view *v) {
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
