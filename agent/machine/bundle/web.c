#include "agent/machine/bundle/web.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/base/util/file.h"
#include "agent/machine/bundle/challenge.h"
#include "agent/machine/bundle/web_failure.h"
#include "agent/machine/bundle/web_hosts.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>

#define ACCEPT "Accept: " OCI_INDEX ", " DOCKER_INDEX ", " OCI_MANIFEST ", " DOCKER_SCHEMA ", */*"
constexpr uint64_t MAX_UNKNOWN_SIZE = UINT64_C(1) << 30;

/* A silent connection is usually lost. But a caching mirror sends nothing until it has fetched the file
 * itself, so the attempt after one without progress waits for minutes. */
enum { STALL_S = 30, PATIENT_STALL_S = 300 };
enum { TRIES = 4, MAX_REDIRECTS = 10, RETRY_PAUSE_MS = 250 };
constexpr long CONNECT_S = 20;
enum { MAX_RETRY_AFTER_S = 60, GRANTS = 4, MAX_TOKEN = 1 << 16 };

/* An authorization for a repository or a single URL; see challenge_extent(). */
struct grant {
        char *extent;
        char *header; /* secret: "Authorization: ..." */
};

struct web {
        CURL *easy;
        struct web_hosts hosts;
        struct challenge challenge;       /* of the last response */
        struct grant grants[GRANTS];      /* the newest first */
        const struct web_host *anonymous; /* rejected its credentials, but served a request without them */
        bool stalled;                     /* the last request has timed out */
        char why[CURL_ERROR_SIZE];
};

/* One request. The body goes to `part`, or to `text` if there is no part. */
struct transfer {
        struct web *web;
        const char *url, *label;
        struct meter_item item;
        bool patient;
        char *redirect;       /* owned; the URL that replaces `url` in this attempt, or NULL */
        const char *ca_file;  /* for hosts that have none of their own, or "" */
        const char *username; /* for messages */
        bool https_only;
        bool origin_only; /* as in struct web_failure */
        struct store_part *part;
        char *text;
        uint64_t size, max, offset;
        long status;
        int r; /* the reason why the body was refused */
        struct error *e;
        struct progress progress;
        struct waiting since;
};

static void transfer_done(struct transfer *t) {
        secret_free(t->text);
        free(t->redirect);
}

static const char *current_url(const struct transfer *t) {
        return t->redirect ? t->redirect : t->url;
}

static bool is_https(const char *url) {
        return !strncasecmp(url, "https:", strlen("https:"));
}

static void grant_done(struct grant *g) {
        free(g->extent);
        secret_free(g->header);
}

int web_new(const struct registries *registries, const char *root, struct web **ret, struct error *e) {
        CLEANUP(web_freep) struct web *h = calloc(1, sizeof *h);

        if (!h)
                return error_memory(e);
        h->easy = curl_easy_init();
        if (!h->easy || web_hosts_init(&h->hosts, registries, root) < 0)
                return error_memory(e);
        *ret = TAKE_PTR(h);
        return 0;
}

void web_free(struct web *h) {
        if (!h)
                return;
        curl_easy_cleanup(h->easy);
        web_hosts_done(&h->hosts);
        for (size_t i = 0; i < GRANTS; i++)
                grant_done(&h->grants[i]);
        free(h);
}

static size_t on_header(char *line, size_t one, size_t n, void *userdata) {
        static const char name[] = "WWW-Authenticate:";
        struct web *h = userdata;
        char text[4 * CHALLENGE_VALUE];

        snprintf(text, sizeof text, "%.*s", (int)n, line);
        if (!strncasecmp(text, name, sizeof name - 1))
                challenge_parse(text + sizeof name - 1, &h->challenge);
        return one * n;
}

static bool is_html(const char *data, size_t n) {
        while (n && *data && strchr(" \t\r\n\xef\xbb\xbf", *data))
                data++, n--;
        return (n >= 5 && !strncasecmp(data, "<html", 5)) ||
               (n >= 14 && !strncasecmp(data, "<!doctype html", 14));
}

static int take_body(struct transfer *t, const char *data, size_t n) {
        char *text;

        if (t->size == t->offset && is_html(data, n))
                return error_file(
                        t->e, -EPROTO, t->url,
                        "the server sent an HTML page instead of the file. Check the mirror's address, "
                        "and whether a proxy or captive portal requires a login");
        if (t->size + n > t->max)
                return error_file(t->e, -EFBIG, t->url,
                                  "the server sent more data than the file can have. Use another mirror");
        t->size += n;
        if (t->part)
                return store_part_write(t->part, data, n, t->e);
        if (!(text = realloc(t->text, t->size + 1)))
                return error_memory(t->e);
        memcpy(text + t->size - n, data, n);
        text[t->size] = '\0';
        t->text = text;
        return 0;
}

static size_t on_body(char *data, size_t one, size_t n, void *userdata) {
        struct transfer *t = userdata;

        curl_easy_getinfo(t->web->easy, CURLINFO_RESPONSE_CODE, &t->status);
        if (t->status == 200 && t->offset) { /* the server ignored the range */
                t->size = t->offset = 0;
                t->r = store_part_restart(t->part, t->e);
        }
        if (t->r == 0 && t->status / 100 == 2)
                t->r = take_body(t, data, n);
        return t->r < 0 ? 0 : one * n;
}

static int on_progress(void *userdata, curl_off_t total, curl_off_t now, curl_off_t up_total, curl_off_t up) {
        struct transfer *t = userdata;
        struct meter_item item = t->item;
        char what[METER_TEXT];

        (void)now, (void)up_total, (void)up;
        item.done += t->size;
        if (item.total == 0 && total > 0)
                item.total = t->offset + (uint64_t)total;
        progress_update(&t->progress, &t->since, meter_describe(&item, t->label, what), NULL);
        return 0;
}

static void set_options(struct transfer *t, struct curl_slist *headers, const char *range,
                        const char *ca_file) {
        CURL *easy = t->web->easy;

        curl_easy_reset(easy);
        curl_defaults(easy, current_url(t), t->https_only ? "https" : "http,https");
        curl_set(easy, CURLOPT_PROXY, NULL);
        if (ca_file)
                curl_set(easy, CURLOPT_CAINFO, ca_file);
        if (t->web->hosts.ca_file)
                curl_set(easy, CURLOPT_PROXY_CAINFO, t->web->hosts.ca_file);
        curl_set(easy, CURLOPT_USERAGENT, "triarch");
        curl_set(easy, CURLOPT_HTTPHEADER, headers);
        curl_set(easy, CURLOPT_RANGE, t->offset ? range : NULL);
        curl_set(easy, CURLOPT_CONNECTTIMEOUT, CONNECT_S);
        curl_set(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
        curl_set(easy, CURLOPT_LOW_SPEED_TIME, (long)(t->patient ? PATIENT_STALL_S : STALL_S));
        curl_set(easy, CURLOPT_ERRORBUFFER, t->web->why);
        curl_set(easy, CURLOPT_HEADERFUNCTION, on_header);
        curl_set(easy, CURLOPT_HEADERDATA, t->web);
        curl_set(easy, CURLOPT_WRITEFUNCTION, on_body);
        curl_set(easy, CURLOPT_WRITEDATA, t);
        curl_set(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
        curl_set(easy, CURLOPT_XFERINFODATA, t);
        curl_set(easy, CURLOPT_NOPROGRESS, 0L);
}

static int outcome(const struct transfer *t, CURLcode code) {
        char shown[1024];
        struct web_failure f = { .url = shown, .code = code, .status = t->status, .username = t->username };

        if (t->r < 0)
                return t->r;
        if (code == CURLE_OK && (t->status / 100 == 2 || (t->status == 416 && t->offset)))
                return 0; /* 416: nothing is left to send */
        /* The query of a redirect may have a signature. */
        snprintf(shown, sizeof shown, "%.*s", (int)strcspn(current_url(t), "?"), current_url(t));
        f.origin_only = t->origin_only;
        f.detail = *t->web->why ? t->web->why : curl_easy_strerror(code);
        curl_easy_getinfo(t->web->easy, CURLINFO_HTTP_CONNECTCODE, &f.proxy_status);
        curl_easy_getinfo(t->web->easy, CURLINFO_SSL_VERIFYRESULT, &f.verify_result);
        return web_failure_explain(&f, t->e);
}

static struct grant *find_grant(struct web *h, const char *url) {
        size_t n = challenge_extent(url);

        for (struct grant *g = h->grants; g < h->grants + GRANTS && g->extent; g++)
                if (strlen(g->extent) == n && !strncmp(g->extent, url, n))
                        return g;
        return NULL;
}

static int add_grant(struct web *h, const char *url, const char *scheme, const char *secret,
                     struct error *e) {
        CLEANUP(freep) char *extent = strndup(url, challenge_extent(url));
        char *header;

        if (!extent || asprintf(&header, "Authorization: %s %s", scheme, secret) < 0)
                return error_memory(e);
        grant_done(&h->grants[GRANTS - 1]);
        memmove(h->grants + 1, h->grants, (GRANTS - 1) * sizeof *h->grants);
        h->grants[0] = (struct grant){ TAKE_PTR(extent), header };
        return 0;
}

/* With HTTP/2, libcurl would use a silent connection again. */
static void drop_connections(struct web *h) {
        CURL *fresh = curl_easy_init();

        if (!fresh)
                return;
        curl_easy_cleanup(h->easy);
        h->easy = fresh;
}

static int send_request(struct transfer *t, const char *ca_file) {
        struct web *h = t->web;
        const struct grant *g = find_grant(h, current_url(t));
        char accept[] = ACCEPT, range[24];
        struct curl_slist authorization = { g ? g->header : NULL, NULL },
                          headers = { accept, g ? &authorization : NULL };
        CURLcode code;

        t->size = t->offset = t->part ? t->part->size : 0;
        t->progress.phase = "bundle";
        h->challenge = (struct challenge){ 0 };
        *h->why = '\0';
        snprintf(range, sizeof range, "%llu-", (unsigned long long)t->offset);
        if (h->stalled)
                drop_connections(h);
        set_options(t, &headers, range, ca_file);
        code = curl_easy_perform(h->easy);
        h->stalled = code == CURLE_OPERATION_TIMEDOUT;
        curl_easy_getinfo(h->easy, CURLINFO_RESPONSE_CODE, &t->status);
        progress_clear();
        return outcome(t, code);
}

/* As in containerd, a registry's CA is trusted in addition to the default ones, and also for the hosts to
 * which the registry refers. */
static int request(struct transfer *t) {
        const struct web_host *host = web_hosts_find(&t->web->hosts, current_url(t));
        struct error first;
        int r;

        if (*host->ca_file)
                t->ca_file = host->ca_file;
        if (!*t->ca_file)
                return send_request(t, t->web->hosts.ca_file);
        if ((r = send_request(t, t->ca_file)) != -EKEYREJECTED)
                return r;
        first = *t->e;
        if ((r = send_request(t, t->web->hosts.ca_file)) == -EKEYREJECTED)
                *t->e = first;
        return r;
}

/* Runs `step` for the URL and for each redirect. libcurl does not follow them itself, because each host has
 * its own authorization. */
static int follow(struct transfer *t, int (*step)(struct transfer *t)) {
        free(TAKE_PTR(t->redirect));
        for (unsigned i = 0; i <= MAX_REDIRECTS; i++) {
                char *next = NULL;
                int r = step(t);

                if (t->status / 100 == 3)
                        curl_easy_getinfo(t->web->easy, CURLINFO_REDIRECT_URL, &next);
                if (!next)
                        return r;
                free(t->redirect);
                if (!(t->redirect = strdup(next)))
                        return error_memory(t->e);
        }
        return error_file(t->e, -ELOOP, t->url,
                          "the server redirects in a loop. Check whether a proxy requires a login, or use "
                          "another mirror");
}

/* Gets a token for the repository, with the credentials in `basic`, or anonymously if that is NULL. */
static int get_token(const struct transfer *t, const struct challenge *c, const char *basic) {
        CLEANUP(freep) char *url = challenge_token_url(c, current_url(t));
        CLEANUP(transfer_done)
        struct transfer ask = { .web = t->web,
                                .url = url,
                                .label = t->label,
                                .item = t->item,
                                .patient = t->patient,
                                .ca_file = t->ca_file,
                                .username = t->username,
                                .https_only = basic && is_https(current_url(t)),
                                .origin_only = t->origin_only,
                                .max = MAX_TOKEN,
                                .e = t->e,
                                .since = t->since };
        CLEANUP(jread_decref) json_t *o = NULL;
        const char *token;
        int r;

        if (!url)
                return error_memory(t->e);
        if (basic) {
                if ((r = add_grant(t->web, url, "Basic", basic, t->e)) < 0)
                        return r;
        }
        r = follow(&ask, request);
        if (basic) /* another registry that names this token server must not get the user's token */
                *t->web->grants[0].extent = '\0';
        if (r < 0)
                return r;
        o = ask.text ? jread_parse(ask.text, ask.size) : NULL;
        token = *json_text(o, "token") ? json_text(o, "token") : json_text(o, "access_token");
        if (!*token || strpbrk(token, "\r\n"))
                return error_file(t->e, -EPROTO, url, "the registry's token server sent no valid token");
        return add_grant(t->web, current_url(t), "Bearer", token, t->e);
}

/* Repeats a request with a new token. `login` is NULL for an anonymous one. */
static int request_with_token(struct transfer *t, const struct challenge *c, const struct web_host *login) {
        int r;

        t->username = login ? login->username : NULL;
        r = get_token(t, c, login ? login->basic : NULL);
        return r < 0 ? r : request(t);
}

static bool is_denied(const struct transfer *t, int r) {
        return (r == -EACCES || r == -EPROTO) && (t->status == 401 || t->status == 403);
}

/* Falls back to an anonymous token, because public images need no login. That token is then tried first, so
 * that a wrong password does not lock the account. */
static int request_with_login(struct transfer *t, const struct web_host *host) {
        const struct challenge c = t->web->challenge; /* each response replaces it */
        struct error denial;
        int r;

        if (t->web->anonymous == host) {
                r = request_with_token(t, &c, NULL);
                return is_denied(t, r) ? request_with_token(t, &c, host) : r;
        }
        if (!is_denied(t, r = request_with_token(t, &c, host)))
                return r;
        denial = *t->e;
        if (is_denied(t, r = request_with_token(t, &c, NULL))) {
                *t->e = denial;
                return r;
        }
        progress_print("[bundle] warning: %s: %s. Continuing without a login", denial.file, denial.message);
        t->web->anonymous = host;
        return r;
}

/* Sends a request, and answers the server's challenge. A redirect from HTTPS to HTTP gets no credentials. */
static int request_authorized(struct transfer *t) {
        const struct web_host *host = web_hosts_find(&t->web->hosts, current_url(t));
        const char *basic = is_https(current_url(t)) || !is_https(t->url) ? host->basic : NULL;
        const struct challenge *c = &t->web->challenge;
        int r;

        t->username = basic && find_grant(t->web, current_url(t)) ? host->username : NULL;
        r = request(t);
        if (t->status != 401)
                return r;
        t->username = basic ? host->username : NULL;
        if (c->bearer && *c->realm)
                return basic ? request_with_login(t, host) : request_with_token(t, c, NULL);
        if (c->basic && basic)
                r = add_grant(t->web, current_url(t), "Basic", basic, t->e);
        return r < 0 ? r : request(t);
}

static void pause_before_retry(const struct web *h, unsigned try) {
        curl_off_t seconds = 0;

        curl_easy_getinfo(h->easy, CURLINFO_RETRY_AFTER, &seconds);
        if (seconds > 0 && seconds <= MAX_RETRY_AFTER_S) {
                progress_print("[bundle] waiting %u s, as the server asks", (unsigned)seconds);
                wait_pause((unsigned)seconds * 1000);
        } else
                wait_pause(try * try * RETRY_PAUSE_MS);
}

/* Attempts that make progress are not counted. */
static int perform(struct transfer *t) {
        uint64_t most = t->part ? t->part->size : 0;

        t->since = wait_begin(0, 0);
        for (unsigned try = 1;; try++) {
                bool has_progressed, may_retry;
                int r;

                t->ca_file = "";
                r = follow(t, request_authorized);
                has_progressed = t->part && t->part->size > most;
                if (has_progressed) {
                        most = t->part->size;
                        try = 1;
                }
                may_retry = r == -EAGAIN || (r == -ETIMEDOUT && !t->patient);
                if (!may_retry || try >= TRIES)
                        return r;
                t->patient = t->web->stalled && !has_progressed;
                if (t->web->stalled)
                        progress_print("[bundle] the server does not respond. Requesting %s again", t->label);
                pause_before_retry(t->web, try);
        }
}

static int get_document(struct web *h, const char *url, bool origin_only, char **ret, struct error *e) {
        CLEANUP(transfer_done)
        struct transfer t = { .web = h,
                              .url = url,
                              .label = url,
                              .https_only = is_https(url),
                              .origin_only = origin_only,
                              .max = OCI_MAX_DOCUMENT,
                              .e = e };
        int r = perform(&t);

        if (r < 0)
                return r;
        *ret = t.size ? TAKE_PTR(t.text) : strdup("");
        return *ret ? 0 : error_memory(e);
}

int web_get(struct web *h, const char *url, char **ret, struct error *e) {
        return get_document(h, url, false, ret, e);
}

int web_get_original(struct web *h, const char *url, char **ret, struct error *e) {
        return get_document(h, url, true, ret, e);
}

int web_download(struct web *h, const struct web_file *f, const struct store *into, struct error *e) {
        CLEANUP(store_part_done) struct store_part part = STORE_PART;
        CLEANUP(transfer_done)
        struct transfer t = {
                .web = h, .url = f->url, .label = f->label, .item = f->item, .part = &part, .e = e
        };
        char size[24];
        int r;

        if (store_has(into, f->digest))
                return 0;
        if ((r = store_part_begin(&part, into, f->digest, e)) < 0)
                return r;
        t.max = f->size ? f->size : MAX_UNKNOWN_SIZE;
        if (part.size) {
                progress_print("[bundle] resuming %s after %s", f->label, images_size(part.size, size));
                if ((r = perform(&t)) < 0)
                        return r;
                if ((r = store_part_end(&part, e)) != -EBADMSG)
                        return r;
                /* The earlier bytes were wrong, and the part is empty again. */
        }
        if ((r = perform(&t)) < 0)
                return r;
        if ((r = store_part_end(&part, e)) != -EBADMSG)
                return r;
        return error_file(
                e, r, f->url,
                "the download does not match its digest %s, and was discarded. The server has another "
                "file under this name. Use another mirror",
                f->digest);
}
