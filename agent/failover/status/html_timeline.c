/* The status page's timeline: a lane for each master with its health, the path of the first VIP across the
 * lanes, and the list of failovers. The picture is SVG with horizontal positions in percent, so it fits any
 * width without scaling its text. */
#include "agent/failover/status/html_page.h"
#include <sys/param.h>

enum { LANE = 36, BAND = 22, PATH = 6, FAILOVERS_MAX = 6 }; /* heights in pixels; LANE is also in the CSS */

static const struct range {
        const char *name;
        int64_t seconds;
} ranges[] = {
        { "1m", 60 },     { "15m", 900 },   { "1h", 3600 },     { "6h", 21600 },
        { "24h", 86400 }, { "6d", 518400 }, { "30d", 2592000 },
};

struct chart {
        const struct html_view *view;
        const struct timeline *timeline;
        const struct range *range;
        int64_t from_ms, now_ms;
        struct vrrp_ip_text vip; /* "": none */
};

const char *html_range(const char *text) {
        for (size_t i = 0; text && i < ARRAY_SIZE(ranges); i++)
                if (!strcmp(text, ranges[i].name))
                        return ranges[i].name;
        return "";
}

static int64_t start_ms(const struct timeline_change *c) {
        return c->since_ms ? c->since_ms : c->at_ms;
}

/* Returns the previous owner's change if `c` is a move from one master to another, or else NULL. */
static const struct timeline_change *moved_from(const struct timeline *t, const struct timeline_change *c) {
        const struct timeline_change *previous =
                c->kind == TIMELINE_OWNER && *c->value ? timeline_previous_owner(t, c) : NULL;

        return previous && strcmp(previous->value, c->value) != 0 ? previous : NULL;
}

/* Returns the requested range, or the shortest one that shows the last failover, or else all that is known.
 */
static const struct range *choose_range(const struct chart *x) {
        const struct timeline *t = x->timeline;
        int64_t wanted_ms = t->n ? t->v[0].at_ms : x->now_ms;
        const struct range *r = ranges;

        for (const struct timeline_change *c = t->v; c < t->v + t->n; c++)
                if (moved_from(t, c))
                        wanted_ms = start_ms(c);
        while (r + 1 < ranges + ARRAY_SIZE(ranges) &&
               (*x->view->query.range ? strcmp(r->name, x->view->query.range) != 0
                                      : x->now_ms - wanted_ms > r->seconds * 900))
                r++;
        return r;
}

/* ---- the picture ---- */

static double percent(const struct chart *x, int64_t ms) {
        return 100 * (double)(MAX(x->from_ms, MIN(ms, x->now_ms)) - x->from_ms) /
               (double)(x->now_ms - x->from_ms);
}

/* Returns the middle of the master's lane, or -1 if it is no longer a member. */
static int lane_of(const struct chart *x, const char *name) {
        const struct status_cluster *c = &x->view->cluster.status;

        for (size_t i = 0; i < c->n; i++)
                if (!strncmp(status_master_name(&c->masters[i]), name, VRRP_LIST_NAME - 1))
                        return (int)i * LANE + LANE / 2;
        return -1;
}

static void bar(FILE *f, const struct chart *x, const struct timeline_change *c) {
        const struct timeline_change *end = timeline_end(x->timeline, c);
        bool owner = c->kind == TIMELINE_OWNER;
        int y = lane_of(x, owner ? c->value : c->subject), height = owner ? PATH : BAND;
        int64_t to_ms = !end ? x->now_ms : MAX(start_ms(c), MIN(start_ms(end), end->at_ms));
        double from = percent(x, start_ms(c)), to = percent(x, to_ms);

        if (y < 0 || to_ms < x->from_ms)
                return;
        html(f,
             "<rect class=\"%s\" x=\"%.2f%%\" width=\"%.2f%%\" y=\"%d\" height=\"%d\"><title>%s: %s for %s"
             "</title></rect>\n",
             owner ? "holds" : c->value, from, MAX(to - from, 0.15), y - height / 2, height,
             owner ? c->value : c->subject, owner ? "held the VIP" : c->value,
             html_duration((to_ms - start_ms(c)) / 1000).v);
}

static void move(FILE *f, const struct chart *x, const struct timeline_change *c) {
        const struct timeline_change *previous = moved_from(x->timeline, c);
        int from = previous ? lane_of(x, previous->value) : -1, to = lane_of(x, c->value);
        double at = percent(x, start_ms(c));

        if (!previous || to < 0 || start_ms(c) < x->from_ms)
                return;
        html(f,
             "<g class=\"move\"><title>%s → %s</title><line x1=\"%.2f%%\" x2=\"%.2f%%\" y1=\"%d\" y2=\"%d\"/>"
             "<circle cx=\"%.2f%%\" cy=\"%d\" r=\"5.5\"/></g>\n",
             previous->value, c->value, at, at, from < 0 ? to : from, to, at, to);
}

static void picture(FILE *f, const struct chart *x) {
        const struct status_cluster *cluster = &x->view->cluster.status;
        const struct timeline_change *first = x->timeline->v, *last = first + x->timeline->n, *c;
        int height = (int)cluster->n * LANE;

        html(f, "<div class=\"chart\"><ul>");
        for (size_t i = 0; i < cluster->n; i++)
                html(f, "<li>%s</li>", status_master_name(&cluster->masters[i]));
        html(f,
             "</ul><svg width=\"100%%\" height=\"%d\" role=\"img\" aria-label=\"Health of each node and "
             "holder of the VIP over time\">\n",
             height);
        for (int y = (LANE - BAND) / 2; y < height; y += LANE)
                html(f, "<rect class=\"unknown\" width=\"100%%\" y=\"%d\" height=\"%d\"/>", y, BAND);
        for (c = first; c < last; c++)
                if (c->kind == TIMELINE_HEALTH)
                        bar(f, x, c);
        for (int third = 1; third < 3; third++)
                html(f, "<line class=\"grid\" x1=\"%.2f%%\" x2=\"%.2f%%\" y2=\"%d\"/>", third * 100.0 / 3,
                     third * 100.0 / 3, height);
        for (c = first; c < last; c++)
                if (c->kind == TIMELINE_OWNER && *c->value && !strcmp(c->subject, x->vip.v))
                        bar(f, x, c);
        for (c = first; c < last; c++)
                if (c->kind == TIMELINE_OWNER && !strcmp(c->subject, x->vip.v))
                        move(f, x, c);
        html(f, "</svg><ol class=\"axis\">");
        for (int thirds = 3; thirds > 0; thirds--)
                html(f, "<li>−%s</li>", html_duration(x->range->seconds * thirds / 3).v);
        html(f, "<li>now</li></ol></div>\n");
}

static void toolbar(FILE *f, const struct chart *x) {
        html(f, "<div class=\"toolbar\"><ul class=\"legend\">");
        if (*x->vip.v)
                html(f, "<li class=\"holds\">holds %s</li>", x->vip.v);
        html(f, "<li class=\"healthy\">healthy</li><li class=\"degraded\">degraded</li>"
                "<li class=\"failed\">failed or unreachable</li><li class=\"unknown\">no data</li></ul>"
                "<nav aria-label=\"Time range\">");
        for (const struct range *r = ranges; r < ranges + ARRAY_SIZE(ranges); r++) {
                struct html_query query = x->view->query;

                query.range = r->name;
                html(f, "<a href=\"%s\" aria-current=\"%s\">%s</a>", html_url(query).v,
                     r == x->range ? "true" : "false", r->name);
        }
        html(f, "</nav></div>\n");
}

/* ---- the list ---- */

static const struct report_group *group_of(const struct report *r, const char *vip) {
        for (size_t i = 0; i < r->n_groups; i++)
                if (!strcmp(vrrp_ip_text(report_group_address(&r->groups[i])).v, vip))
                        return &r->groups[i];
        return NULL;
}

static void failovers(FILE *f, const struct chart *x) {
        const struct report *r = x->view->report;
        const struct timeline *t = x->timeline;
        int n = 0;

        html(f, "<ol class=\"log\">\n");
        for (size_t i = t->n; i-- > 0;) {
                const struct timeline_change *c = &t->v[i], *previous = moved_from(t, c);

                if (!previous || start_ms(c) < x->from_ms || (++n > FAILOVERS_MAX && !x->view->query.all))
                        continue;
                html(f, "<li>");
                html_time(f, start_ms(c) / 1000, x->view->now_s);
                html(f, "<span class=\"kind\">%s</span><p><b>%s → %s</b> ", c->subject, previous->value,
                     c->value);
                html_prose(f, html_owner_reason(group_of(r, c->subject), c));
                html(f, "</p></li>");
        }
        html(f, "</ol>");
        if (n == 0)
                html(f, "<p class=\"more\">No failover in this range.</p>");
        else if (n > FAILOVERS_MAX)
                html_show_all(f, x->view, n, "failovers", "timeline");
}

void html_timeline(FILE *f, const struct html_view *v) {
        const struct report *r = v->report;
        struct chart x = { .view = v, .timeline = r->timeline, .now_ms = report_wall_ms(r) };

        if (!x.timeline)
                return;
        x.range = choose_range(&x);
        x.from_ms = x.now_ms - x.range->seconds * 1000;
        if (r->n_groups)
                x.vip = vrrp_ip_text(report_group_address(&r->groups[0]));
        html_section(f, "timeline", "Timeline");
        html(f, "<div class=\"card\">");
        toolbar(f, &x);
        picture(f, &x);
        if (r->n_groups)
                failovers(f, &x);
        html(f, "</div></section>\n");
}
