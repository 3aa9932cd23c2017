/* The status page: one HTML document, rendered from the agent's report. It loads no other file. Its
 * script fetches the document again, and the page says so when it is out of date, also without the script.
 * Pure. */
#ifndef AGENT_STATUS_HTML_PAGE_H
#define AGENT_STATUS_HTML_PAGE_H

#include "agent/failover/status/html.h"
#include "agent/failover/status/report_cluster.h"

struct html_options {        /* the arguments of the URL; NULL and unknown values select the default */
        const char *range;   /* of the timeline, such as "1h" */
        const char *refresh; /* "off": the page does not update itself */
        const char *show;    /* "all": the lists of events and failovers are complete */
};
/* Sets *ret to the malloc'ed page. Returns 0 or -ENOMEM. */
int html_page(const struct report *r, const struct html_options *options, char **ret, size_t *ret_size);
/* Returns the static Content-Security-Policy, which allows only the page's own script and style sheet. */
const char *html_policy(void);

struct html_query {        /* the valid form of the options */
        const char *range; /* "": the automatic one */
        bool paused, all;
};
/* What the sections share. Each section writes nothing if it does not apply. */
struct html_view {
        const struct report *report;
        struct report_cluster cluster;
        int64_t now_s;
        struct html_query query;
};
struct html_style {
        enum html_tone tone;
        const char *word, *color, *icon; /* the tab's title and the color of its icon; an SVG path */
};

/* html_frame.c */
struct html_query html_query_of(const struct html_options *options);
struct html_url {
        char v[64];
};
struct html_url html_url(struct html_query query); /* relative to the page */
void html_frame_begin(FILE *f, const struct html_view *v, const struct html_style *style);
void html_frame_end(FILE *f);
/* Writes the link that switches between the newest and all `n` items of the list in a section. */
void html_show_all(FILE *f, const struct html_view *v, int n, const char *items, const char *section);

void html_vips(FILE *f, const struct html_view *v); /* html_masters.c */
void html_masters(FILE *f, const struct html_view *v);
void html_rollout(FILE *f, const struct html_view *v);  /* html_rollout.c */
void html_timeline(FILE *f, const struct html_view *v); /* html_timeline.c */

/* Returns the static name of a timeline range, or "" if `text` is NULL or unknown. */
const char *html_range(const char *text);
/* Returns the reason for an owner change, or how the group elects its owner if none is known. */
const char *html_owner_reason(const struct report_group *g, const struct timeline_change *c);
enum html_tone html_health_tone(enum status_health health);

#endif
