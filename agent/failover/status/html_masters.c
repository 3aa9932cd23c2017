/* The status page's sections on the VIPs and the masters. */
#include "agent/failover/status/html_page.h"
#include "agent/failover/status/verdict_components.h"
#include <sys/param.h>

enum html_tone html_health_tone(enum status_health health) {
        static const enum html_tone tones[] = { [STATUS_UNKNOWN] = HTML_NEUTRAL,
                                                [STATUS_HEALTHY] = HTML_GOOD,
                                                [STATUS_DEGRADED] = HTML_WARNING,
                                                [STATUS_FAILED] = HTML_BAD,
                                                [STATUS_UNREACHABLE] = HTML_BAD };

        return tones[health];
}

static void problem(FILE *f, const char *subject, const char *text) {
        if (!text || !*text)
                return;
        html(f, "<p class=\"message warning\">%s: ", subject);
        html_prose(f, text);
        html(f, "</p>\n");
}

/* ---- VIPs ---- */

const char *html_owner_reason(const struct report_group *g, const struct timeline_change *c) {
        if (c && *c->reason)
                return c->reason;
        if (g && g->vip->election == VIP_ELECTION_MAJORITY)
                return g->router.n_members == 1 ? "the only member" : "elected by a majority";
        return "elected by priority";
}

static void owner(FILE *f, const struct html_view *v, const struct report_group *g, const char *name) {
        const struct timeline *t = v->report->timeline;
        const struct timeline_change *c =
                t ? timeline_current(t, TIMELINE_OWNER, vrrp_ip_text(report_group_address(g)).v) : NULL;

        if (c &&
            strncmp(c->value, name, sizeof c->value - 1) != 0) /* the timeline is up to a second behind */
                c = NULL;
        html(f, "<div><dt>Held by</dt><dd><b>%s</b></dd></div><div><dt>Since</dt><dd>", name);
        if (c && c->since_ms) {
                html_time(f, c->since_ms / 1000, v->now_s);
                html(f, " <small>%s ago</small>", html_duration(v->now_s - c->since_ms / 1000).v);
        } else {
                html(f, "unknown");
        }
        html(f, "</dd></div><div><dt>Reason</dt><dd>");
        html_prose(f, html_owner_reason(g, c));
        html(f, "</dd></div>");
}

static void no_owner(FILE *f, const struct html_view *v, const struct report_group *g) {
        const struct status_cluster *c = &v->cluster.status;
        int reachable = 0;

        for (size_t i = 0; i < c->n; i++)
                reachable += c->masters[i].health != STATUS_UNREACHABLE;
        html(f, "<div><dt>Held by</dt><dd>");
        html_badge(f, HTML_BAD, "no known holder");
        html(f, "</dd></div><div class=\"wide\"><dt>Reason</dt><dd>");
        if (!g->routing)
                html_prose(f, g->problem);
        else if (reachable < (int)g->router.majority)
                html(f, "no majority: %d of %d members reachable, %d needed", reachable,
                     (int)g->router.n_members, (int)g->router.majority);
        else
                html(f, "%s",
                     g->router.link_up ? "no node has won an election" : "the link of this node is down");
        html(f, "</dd></div>");
}

static void vip(FILE *f, const struct html_view *v, const struct report_group *g) {
        const struct vrrp_ip_text address = vrrp_ip_text(&g->router.active);
        const char *name = report_owner_name(v->report, g);

        html(f, "<dl class=\"vip\"><div><dt>Address</dt><dd>");
        for (size_t i = 0; i < g->vip->n_addresses; i++)
                if (g->family == AF_UNSPEC || g->vip->addresses[i].ip.family == g->family)
                        html(f, "<span class=\"ip\">%s</span> ", vrrp_ip_text(&g->vip->addresses[i].ip).v);
        if (g->vip->interface)
                html(f, "<small>on interface %s</small>", g->vip->interface);
        html(f, "</dd></div>");
        if (g->routing && (*name || *address.v))
                owner(f, v, g, *name ? name : address.v);
        else
                no_owner(f, v, g);
        html(f, "</dl>\n");
}

void html_vips(FILE *f, const struct html_view *v) {
        const struct report *r = v->report;

        if (!r->n_groups)
                return;
        html_section(f, "vips", r->n_groups == 1 ? "VIP" : "VIPs");
        html(f, "<div class=\"card\">\n");
        for (size_t i = 0; i < r->n_groups; i++)
                vip(f, v, &r->groups[i]);
        for (size_t i = 0; i < r->n_transports; i++)
                problem(f, "The previous VIP keys remain in use", r->transports[i].keys_problem);
        problem(f, "Connections are not load-balanced", r->balance_problem);
        html(f, "</div></section>\n");
}

/* ---- masters ---- */

/* Begins a row of a master's card. End it with END_ROW. */
static void row(FILE *f, const char *label, enum html_tone tone) {
        html(f, "<div><dt>%s</dt><dd class=\"%s\">", label, html_tone(tone));
}
#define END_ROW "</dd></div>\n"

static void check(FILE *f, const struct html_view *v, const struct report_member *m, enum health_check c) {
        static const char *const labels[HEALTH_CHECKS] = { "API server", "etcd", "Clock", "Kubelet", "Link" };
        static const char *const outcomes[HEALTH_OUTCOMES] = {
                [HEALTH_UNKNOWN] = "not checked yet",
                [HEALTH_OK] = "recovering",
                [HEALTH_MARGINAL] = "recovering",
                [HEALTH_REFUSED] = "connection refused",
                [HEALTH_TIMEOUT] = "timeout",
                [HEALTH_ERROR] = "error",
                [HEALTH_OFFSET] = "offset too large",
                [HEALTH_UNSYNCHRONISED] = "not synchronized",
                [HEALTH_DOWN] = "down",
        };
        const struct exchange_check *k = &m->checks[c];

        if (!k->enabled && v->cluster.status.kubernetes &&
            (c == HEALTH_ETCD || (c == HEALTH_API_SERVER && !m->witness)))
                html(f, "<div><dt>%s</dt><dd><small>not checked</small>" END_ROW, labels[c]);
        if (!k->enabled)
                return;
        row(f, labels[c],
            k->class == VRRP_HEALTHY  ? HTML_GOOD
            : k->class == VRRP_FAILED ? HTML_BAD
                                      : HTML_WARNING);
        if (c == HEALTH_CLOCK && m->compared && m->offset_s > -1 && m->offset_s < 1)
                html(f, "<small title=\"Offset from the clock of %s\">%s%.2f ms</small> ",
                     v->report->config->node_name, m->offset_s < 0 ? "" : "+", m->offset_s * 1000);
        html(f, "<span class=\"dot\">%s</span>" END_ROW, k->class == VRRP_HEALTHY ? "ok" : outcomes[k->last]);
}

static void components(FILE *f, const struct status_master *m) {
        static const char *const labels[COMPONENTS] = { [COMPONENT_CONTROLLER_MANAGER] = "Controllers",
                                                        [COMPONENT_SCHEDULER] = "Scheduler" };

        for (unsigned i = 0; i < COMPONENTS; i++) {
                const enum component_state state = m->components.v[i].state;

                if (state == COMPONENT_UNKNOWN)
                        continue;
                row(f, labels[i], state == COMPONENT_HEALTHY ? HTML_GOOD : HTML_WARNING);
                html(f, "<span class=\"dot\">%s</span>" END_ROW,
                     state == COMPONENT_HEALTHY ? "ok" : status_component_fault(state));
        }
        if (registration_is_faulty(m->registration)) {
                row(f, "Node", HTML_WARNING);
                html(f, "<span class=\"dot\">%s</span>" END_ROW, status_registration_fault(m->registration));
        }
}

static void space(FILE *f, const struct etcd_space *s) {
        if (!s->size)
                return;
        row(f, "etcd size", etcd_space_is_low(s) ? HTML_WARNING : HTML_NEUTRAL);
        if (s->quota)
                html(f,
                     "<svg class=\"meter\" aria-hidden=\"true\"><rect width=\"%.2f%%\" "
                     "height=\"100%%\"/></svg>",
                     MAX(5, 100 * (double)s->size / (double)s->quota));
        html(f, "%s", html_size(s->size).v);
        if (s->quota)
                html(f, " <small>of %s</small>", html_size(s->quota).v);
        html(f, "%s" END_ROW, etcd_space_is_low(s) ? " close to the quota" : "");
}

static void certificate(FILE *f, const struct html_view *v, const struct member_info *info) {
        int64_t left_s = info->certificate_ends_s - v->now_s;
        bool soon = report_certificate_expires_soon(v->report, info);

        row(f, "Certificates", !soon ? HTML_NEUTRAL : left_s > 0 ? HTML_WARNING : HTML_BAD);
        if (!*info->certificate)
                html(f, "not read yet");
        else if (!soon)
                html(f, "valid for %s", html_duration(left_s).v);
        else if (left_s > 0)
                html(f, "%s expires in %s", info->certificate, html_duration(left_s).v);
        else
                html(f, "%s %s", info->certificate,
                     info->certificate_ends_s ? "has expired" : "is unreadable");
        html(f, END_ROW);
}

static void snapshot(FILE *f, const struct html_view *v, const struct member_info *info) {
        bool overdue = report_snapshot_is_overdue(v->report, info);

        row(f, "Snapshot", overdue ? HTML_WARNING : HTML_NEUTRAL);
        if (info->snapshot_s)
                html(f, "%s ago%s" END_ROW, html_duration(v->now_s - info->snapshot_s).v,
                     overdue ? ", overdue" : "");
        else
                html(f, "none yet" END_ROW);
}

/* Shows the release, and the date of a later build. The tooltip has the whole version. */
static void version(FILE *f, const char *text) {
        const char *build = strchrnul(text, '+');
        char part[INFO_WORD];

        snprintf(part, sizeof part, "%.*s", (int)(build - text), text);
        html(f, "<div><dt>triarch</dt><dd title=\"%s\">%s", text, part);
        snprintf(part, sizeof part, "%.*s", (int)strcspn(build, "."), build);
        html(f, "<small>%s</small>" END_ROW, part);
}

static void facts(FILE *f, const struct html_view *v, const struct report_member *m) {
        const struct member_info *info = m->info;
        const bool knows_date = !clock_finding_is_serious(
                clock_findings_about(&v->cluster.status.clocks, v->report->config->node_name));

        html(f, "<dl>");
        space(f, &m->space);
        if (info && knows_date && v->cluster.status.kubernetes)
                certificate(f, v, info);
        if (info && knows_date && info->takes_snapshots)
                snapshot(f, v, info);
        if (info && *info->kubernetes) {
                row(f, "Kubernetes", HTML_NEUTRAL);
                html(f, "%s" END_ROW, info->kubernetes);
        }
        version(f, info ? info->version : "not reported");
        html(f, "</dl>");
}

static void roles(FILE *f, const struct html_view *v, const struct status_master *m) {
        const struct report *r = v->report;
        bool holds = false;

        for (size_t i = 0; i < r->n_groups && m->health != STATUS_UNREACHABLE; i++)
                holds |= r->groups[i].routing && !strcmp(report_owner_name(r, &r->groups[i]), m->name);
        html(f, "<p class=\"roles\"><span class=\"ip\">%s</span>", m->address);
        if (holds)
                html_badge(f, HTML_ACCENT, "VIP");
        if (m->self)
                html_badge(f, HTML_NEUTRAL, "this node");
        if (m->witness || m->standby)
                html_badge(f, HTML_NEUTRAL, m->witness ? "witness" : "in standby");
        if (m->maintenance)
                html_badge(f, HTML_WARNING, "in maintenance");
        html(f, "</p>\n");
}

/* The last values of an unreachable master are not shown, because they would look current. */
static void absent(FILE *f, const struct html_view *v, const struct status_master *m,
                   const struct report_member *member) {
        html(f, "<p class=\"absent\">");
        if (m->health != STATUS_UNREACHABLE)
                html(f, "<b>No health report</b>Open the status page of that node.");
        else if (member->last_us)
                html(f, "<b>Unreachable for %s</b>Its state is unknown.",
                     html_duration((int64_t)report_age_ms(v->report, member->last_us) / 1000).v);
        else
                html(f, "<b>Unreachable</b>It has not responded since this agent started.");
        html(f, "</p>");
}

static void master(FILE *f, const struct html_view *v, const struct status_master *m,
                   const struct report_member *member) {
        enum html_tone tone = html_health_tone(m->health);
        struct clock_text buffer;
        const char *reason = status_master_reason(&v->cluster.status, m, &buffer);

        html(f, "<article class=\"card master %s\"><div class=\"title\"><h3>%s</h3>", html_tone(tone),
             status_master_name(m));
        html_badge(f, tone, status_health_name(m->health));
        html(f, "</div>");
        roles(f, v, m);
        if (m->health == STATUS_UNREACHABLE || m->health == STATUS_UNKNOWN) {
                absent(f, v, m, member);
        } else {
                html(f, "<dl>");
                for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                        check(f, v, member, c);
                components(f, m);
                html(f, "</dl>");
                facts(f, v, member);
                if (*reason) { /* last, so that the rows of all masters line up */
                        html(f, "<p class=\"message %s\">", html_tone(tone));
                        html_prose(f, reason);
                        html(f, "</p>");
                }
        }
        html(f, "</article>\n");
}

void html_masters(FILE *f, const struct html_view *v) {
        const struct report_cluster *c = &v->cluster;

        html_section(f, "masters", c->status.kubernetes ? "Masters" : "Nodes");
        html(f, "<div class=\"columns\">\n");
        for (size_t i = 0; i < c->status.n; i++)
                master(f, v, &c->status.masters[i], &c->members[i]);
        html(f, "</div></section>\n");
}
