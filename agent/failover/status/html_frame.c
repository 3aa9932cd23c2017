/* The frame of the status page: its head, its links to itself, and the notice that it is out of date. */
#include "agent/base/util/encoding.h"
#include "agent/base/util/text.h"
#include "agent/failover/status/html_page.h"
#include <openssl/evp.h>
#include <openssl/sha.h>

enum { REFRESH_S = 5 }; /* without the script */

/* The page carries both, so that it needs no other file. */
static const char style_sheet[] = {
#embed "html_page.css" suffix(, 0)
};
static const char script[] = {
#embed "html_live.js" suffix(, 0)
};

#define LOGO                                                                                                 \
        "<path d='M12 5 4.5 18.5h15z' fill='none' stroke-width='2'/><circle cx='12' cy='5' r='3'/>"          \
        "<circle cx='4.5' cy='18.5' r='3'/><circle cx='19.5' cy='18.5' r='3'/>"
#define ICON                                                                                                 \
        "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='%%23%s' "      \
        "stroke='%%23%s'>" LOGO "</svg>"
#define GRAY "808896"

/* ---- the policy ---- */

struct source_hash {
        char v[BASE64_LENGTH(SHA256_DIGEST_LENGTH) + 1];
};

/* If the digest fails, the hash matches nothing, and the browser refuses the text. */
static struct source_hash source_hash(const char *text) {
        unsigned char digest[SHA256_DIGEST_LENGTH] = { 0 };
        struct source_hash hash;

        (void)EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL);
        base64_encode(digest, sizeof digest, hash.v);
        return hash;
}

const char *html_policy(void) {
        static thread_local char policy[512];

        if (!*policy)
                snprintf(policy, sizeof policy,
                         "default-src 'none'; script-src 'sha256-%s'; style-src 'sha256-%s'; connect-src "
                         "'self'; "
                         "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                         "require-trusted-types-for 'script'; trusted-types 'none'",
                         source_hash(script).v, source_hash(style_sheet).v);
        return policy;
}

/* ---- links ---- */

static bool is(const char *argument, const char *value) {
        return argument && !strcmp(argument, value);
}

struct html_query html_query_of(const struct html_options *options) {
        return (struct html_query){ .range = html_range(options->range),
                                    .paused = is(options->refresh, "off"),
                                    .all = is(options->show, "all") };
}

struct html_url html_url(struct html_query query) {
        struct html_url url = { "?" };

        if (*query.range)
                text_append(url.v, sizeof url.v, "range=%s&", query.range);
        if (query.all)
                text_append(url.v, sizeof url.v, "show=all&");
        text_append(url.v, sizeof url.v, "refresh=%s", query.paused ? "off" : "on");
        return url;
}

void html_show_all(FILE *f, const struct html_view *v, int n, const char *items, const char *section) {
        struct html_query other = v->query;

        other.all = !other.all;
        html(f, "<p class=\"more\"><a href=\"%s#%s\">", html_url(other).v, section);
        if (other.all)
                html(f, "Show all %d %s</a></p>", n, items);
        else
                html(f, "Show only the newest %s</a></p>", items);
}

/* ---- the frame ---- */

/* Only the script puts the verdict into the title and the icon, because only it can take it back. The
 * refresh names its URL, because a browser would otherwise only scroll to the anchor of the current one. */
static void head(FILE *f, const struct html_view *v) {
        html(f, "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
                "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n");
        if (!v->query.paused)
                html(f, "<noscript><meta http-equiv=\"refresh\" content=\"%d; url=%s\"></noscript>\n",
                     REFRESH_S, html_url(v->query).v);
        html(f, "<title>%s · triarch</title>\n<link rel=\"icon\" href=\"" ICON "\">\n",
             v->report->config->node_name, GRAY, GRAY);
        fprintf(f,
                "<style id=\"style\">%s</style>\n<script id=\"script\" type=\"module\">%s</script></head>\n",
                style_sheet, script);
}

static void header(FILE *f, const struct html_view *v) {
        const struct config *c = v->report->config;
        struct html_query other = v->query;

        other.paused = !other.paused;
        html(f,
             "<header><div class=\"brand\"><svg viewBox=\"0 0 24 24\" aria-hidden=\"true\">" LOGO
             "</svg><b>triarch</b><span>%s</span></div><p><span>As seen by <b>%s</b> at ",
             c->cluster_name && strcmp(c->cluster_name, "triarch") != 0 ? c->cluster_name : "", c->node_name);
        html_time(f, v->now_s, v->now_s);
        html(f, " UTC</span><a class=\"button\" href=\"%s\">%s</a></p></header>\n", html_url(other).v,
             other.paused ? "Pause updates" : "Resume updates");
}

/* The commands have the node IPs, because a workstation may not resolve the nodes' names. */
static void other_masters(FILE *f, const struct html_view *v) {
        const struct status_cluster *c = &v->cluster.status;
        const char *noun = c->kubernetes ? "master" : "node";
        const int port = v->report->config->metrics_port;

        if (c->n == 1) {
                html(f, "%s</p>", c->kubernetes && !c->complete ? " Try the page of another master." : "");
                return;
        }
        html(f, " To ask another %s, stop your ssh tunnel and open a new one:</p><ul>", noun);
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (!m->self)
                        html(f, "<li><b>%s</b> <code>ssh -N -L %d:127.0.0.1:%d %s</code></li>",
                             status_master_name(m), port, port, m->address);
        html(f, "</ul>");
}

/* Every page has this notice, because a master that is down cannot send it. The style sheet hides it at
 * first. Its time has the date, because the page may stay open for days. */
static void stale_notice(FILE *f, const struct html_view *v) {
        html(f, "<aside id=\"stale\" class=\"warning\" role=\"alert\"><h2>This page is out of date</h2><p>");
        if (v->query.paused) {
                struct html_query resumed = v->query;

                resumed.paused = false;
                html(f, "Updates are paused. <a href=\"%s\">Resume them</a>. ", html_url(resumed).v);
        }
        html(f, "The last update from <b>%s</b> was at ", v->report->config->node_name);
        html_time(f, v->now_s, 0);
        html(f, " UTC.");
        other_masters(f, v);
        html(f, "</aside>\n");
}

void html_frame_begin(FILE *f, const struct html_view *v, const struct html_style *style) {
        head(f, v);
        html(f, "<body data-node=\"%s\" data-verdict=\"%s\" data-icon=\"" ICON "\"%s>\n",
             v->report->config->node_name, style->word, style->color, style->color,
             v->query.paused ? " data-paused" : "");
        header(f, v);
        stale_notice(f, v);
        html(f, "<main>\n");
}

void html_frame_end(FILE *f) {
        html(f, "</main><footer>Read-only. Times are in UTC. For more, run <code>triarch status -v</code> as "
                "root. <a href=\"metrics\">Metrics</a></footer></body></html>\n");
}
