/* The status page: one HTML document, rendered from the agent's report. It has no scripts and loads nothing
 * else. Pure. */
#ifndef AGENT_STATUS_HTML_PAGE_H
#define AGENT_STATUS_HTML_PAGE_H

#include "agent/failover/status/html.h"
#include "agent/failover/status/report_cluster.h"

struct html_options {        /* the arguments of the URL; NULL and unknown values select the default */
        const char *range;   /* of the timeline, such as "1h" */
        const char *refresh; /* "off": the page does not reload itself */
};
/* Sets *ret to the malloc'ed page. Returns 0 or -ENOMEM. */
int html_page(const struct report *r, const struct html_options *options, char **ret, size_t *ret_size);

/* What the sections share. Each section writes nothing if it does not apply. */
struct html_view {
        const struct report *report;
        struct report_cluster cluster;
        int64_t now_s;
        const char *range; /* a valid range, or "" for the automatic one */
        bool paused;
};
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
