#include "agent/failover/health/http.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include <arpa/inet.h>
#include <errno.h>
#include <sys/epoll.h>

enum { LIFETIME_S = 60, TIMER_ACCURACY_US = 1, MIN_TIMEOUT_MS = 1 };

DEFINE_CLEANUP(CURLU *, curl_url_cleanup)

/* An endless response must not keep the loop, and through its real-time priority the CPU, busy until the
 * timeout. */
enum { DROPPED_MAX = 4 << 20 };
/* libcurl's default is four for each call in flight, so the last call of a round would close most of them. */
constexpr long CONNECTIONS_KEPT = 32;

struct http {
        sd_event *loop;
        CURLM *multi;
        sd_event_source *timer;
        CURLSH *pool; /* the connections, if libcurl cannot limit their lifetime; see use_current_pool() */
        int64_t pool_expires_us;
        struct http_copies copies;
};

struct http_call {
        struct http *http;
        CURL *easy;
        CURLSH *pool; /* may be NULL */
        http_done_fn done;
        void *userdata;
        size_t max_body, size, dropped;
        struct curl_slist connect_to, header;
        size_t first_flight;
        bool first_flight_ended;
        char *body;
        bool hold;
        sd_event_source *closed; /* watches a held connection */
        char error[CURL_ERROR_SIZE];
};

/* Returns true if `host` is an IP address. URLs write IPv6 addresses in brackets, as in "[::1]". */
static bool is_address(char *host) {
        struct in6_addr a;
        size_t n = strlen(host);

        if (n > 2 && host[0] == '[') {
                host[n - 1] = '\0';
                return inet_pton(AF_INET6, host + 1, &a) == 1;
        }
        return inet_pton(AF_INET, host, &a) == 1;
}

int http_check_url(const char *url) {
        CLEANUP(curl_url_cleanupp) CURLU *u = curl_url();
        char *host = NULL, *scheme = NULL;
        bool good;

        if (!u)
                return -ENOMEM;
        good = curl_url_set(u, CURLUPART_URL, url, CURLU_NON_SUPPORT_SCHEME) == CURLUE_OK &&
               curl_url_get(u, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
               curl_url_get(u, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK && is_address(host) &&
               (!strcmp(scheme, "http") || !strcmp(scheme, "https"));
        curl_free(host);
        curl_free(scheme);
        return good ? 0 : -EINVAL;
}

static bool is_local_file_error(CURLcode code) {
        return code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CERTPROBLEM;
}

static enum http_failure classify(const struct http_call *c, CURLcode code) {
        long os_errno = 0;

        if (code == CURLE_OK)
                return c->hold ? HTTP_BROKEN : HTTP_ANSWERED;
        curl_easy_getinfo(c->easy, CURLINFO_OS_ERRNO, &os_errno);
        if (code == CURLE_COULDNT_CONNECT && os_errno == ECONNREFUSED)
                return HTTP_REFUSED;
        if (code == CURLE_OPERATION_TIMEDOUT)
                return HTTP_TIMEOUT;
        if (code == CURLE_PEER_FAILED_VERIFICATION)
                return HTTP_UNTRUSTED;
        return is_local_file_error(code) ? HTTP_LOCAL_FILES : HTTP_BROKEN;
}

/* Invokes the callback and frees the call. */
static void finish(struct http_call *c, CURLcode code) {
        struct http_result r = { .failure = classify(c, code), .size = c->size };
        http_done_fn done = c->done;
        void *userdata = c->userdata;
        long status = 0;

        curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &status);
        if (c->http->copies.explain)
                c->http->copies.explain(c->http->copies.userdata, c->error, sizeof c->error);
        r.status = (unsigned)status;
        r.body = c->body;
        r.first_flight = c->first_flight;
        r.error = code == CURLE_OK           ? ""
                  : c->dropped > DROPPED_MAX ? "response is too large"
                  : *c->error                ? c->error
                                             : curl_easy_strerror(code);
        done(userdata, &r);
        http_call_free(c);
}

static int on_held_readable(sd_event_source *s, int fd, uint32_t events, void *userdata) {
        struct http_call *c = userdata;
        char scrap[256];
        size_t n = 0;
        CURLcode code;

        (void)s;
        (void)fd;
        (void)events;
        /* Session tickets and similar data also make the socket readable. Only the end of the stream
         * matters. */
        do
                code = curl_easy_recv(c->easy, scrap, sizeof scrap, &n);
        while (code == CURLE_OK && n > 0);
        if (code != CURLE_AGAIN)
                finish(c, code);
        return 0;
}

static int watch_held(struct http_call *c) {
        curl_socket_t fd = CURL_SOCKET_BAD;

        if (curl_easy_getinfo(c->easy, CURLINFO_ACTIVESOCKET, &fd) != CURLE_OK || fd == CURL_SOCKET_BAD)
                return -ENOTCONN;
        return sd_event_add_io(c->http->loop, &c->closed, fd, EPOLLIN | EPOLLRDHUP, on_held_readable, c);
}

static void reap(struct http *h) {
        CURLMsg *m;
        int left;

        while ((m = curl_multi_info_read(h->multi, &left))) {
                CURLcode code = m->data.result; /* finishing the call invalidates m */
                struct http_call *c = NULL;

                if (m->msg != CURLMSG_DONE)
                        continue;
                curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, (char **)&c);
                if (!c->hold || code != CURLE_OK || watch_held(c) < 0)
                        finish(c, code);
        }
}

static void act(struct http *h, curl_socket_t fd, int events) {
        int running;

        curl_multi_socket_action(h->multi, fd, events, &running);
        reap(h);
}

static int on_socket(sd_event_source *s, int fd, uint32_t events, void *userdata) {
        (void)s;
        act(userdata, fd,
            (events & EPOLLIN ? CURL_CSELECT_IN : 0) | (events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
                    (events & (EPOLLERR | EPOLLHUP) ? CURL_CSELECT_ERR : 0));
        return 0;
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        (void)s;
        (void)usec;
        act(userdata, CURL_SOCKET_TIMEOUT, 0);
        return 0;
}

/* Starts, changes or stops watching a socket for curl. `socketp` is the event source assigned to it
 * earlier. */
static int socket_wanted(CURL *easy, curl_socket_t fd, int what, void *userdata, void *socketp) {
        struct http *h = userdata;
        sd_event_source *s = socketp;
        uint32_t events = (what & CURL_POLL_IN ? EPOLLIN : 0U) | (what & CURL_POLL_OUT ? EPOLLOUT : 0U);

        (void)easy;
        if (what == CURL_POLL_REMOVE) {
                sd_event_source_disable_unref(s);
                return 0;
        }
        if (s)
                return sd_event_source_set_io_events(s, events) < 0 ? -1 : 0;
        if (sd_event_add_io(h->loop, &s, fd, events, on_socket, h) < 0)
                return -1;
        curl_multi_assign(h->multi, fd, s);
        return 0;
}

static int timer_wanted(CURLM *multi, long timeout_ms, void *userdata) {
        struct http *h = userdata;

        (void)multi;
        if (timeout_ms < 0)
                return sd_event_source_set_enabled(h->timer, SD_EVENT_OFF) < 0 ? -1 : 0;
        if (sd_event_source_set_time_relative(h->timer, (uint64_t)timeout_ms * 1000) < 0 ||
            sd_event_source_set_enabled(h->timer, SD_EVENT_ONESHOT) < 0)
                return -1;
        return 0;
}

int http_new(sd_event *loop, struct http **ret) {
        CLEANUP(http_freep) struct http *h = calloc(1, sizeof *h);
        int r;

        if (!h || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK || !(h->multi = curl_multi_init()))
                return -ENOMEM;
        h->loop = sd_event_ref(loop);
        r = sd_event_add_time_relative(loop, &h->timer, CLOCK_MONOTONIC, 0, TIMER_ACCURACY_US, on_timer, h);
        if (r < 0 || (r = sd_event_source_set_enabled(h->timer, SD_EVENT_OFF)) < 0)
                return r;
        curl_multi_set(h->multi, CURLMOPT_MAXCONNECTS, CONNECTIONS_KEPT);
        curl_multi_set(h->multi, CURLMOPT_SOCKETFUNCTION, socket_wanted);
        curl_multi_set(h->multi, CURLMOPT_SOCKETDATA, h);
        curl_multi_set(h->multi, CURLMOPT_TIMERFUNCTION, timer_wanted);
        curl_multi_set(h->multi, CURLMOPT_TIMERDATA, h);
        *ret = TAKE_PTR(h);
        return 0;
}

void http_free(struct http *h) {
        if (!h)
                return;
        if (h->multi)
                curl_multi_cleanup(h->multi);
        if (h->pool)
                curl_share_cleanup(h->pool);
        sd_event_source_disable_unref(h->timer);
        sd_event_unref(h->loop);
        free(h);
}

static size_t on_body(char *data, size_t size, size_t n, void *userdata) {
        struct http_call *c = userdata;
        size_t got = size * n, keep = c->max_body - c->size;
        char *body;

        if (got < keep)
                keep = got;
        c->dropped += got - keep;
        if (c->dropped > DROPPED_MAX)
                return 0; /* aborts the call */
        body = realloc(c->body, c->size + keep + 1);
        if (!body)
                return 0; /* aborts the call with HTTP_BROKEN */
        c->body = body;
        memcpy(c->body + c->size, data, keep);
        c->size += keep;
        c->body[c->size] = '\0';
        return got;
}

/* Adds up the server's TLS records until the client replies. The trace has each record header (RFC 8446,
 * section 5.1) as an entry of its own. */
static int on_trace(CURL *easy, curl_infotype type, char *data, size_t size, void *userdata) {
        enum { RECORD_HEADER = 5, TLS_MAJOR = 3 };
        const uint8_t *header = (const uint8_t *)data;
        struct http_call *c = userdata;

        (void)easy;
        if (type == CURLINFO_SSL_DATA_OUT && c->first_flight)
                c->first_flight_ended = true;
        if (type == CURLINFO_SSL_DATA_IN && !c->first_flight_ended && size == RECORD_HEADER &&
            header[1] == TLS_MAJOR)
                c->first_flight += RECORD_HEADER + ((size_t)header[3] << 8 | header[4]);
        return 0;
}

void http_use_copies(struct http *h, struct http_copies copies) {
        h->copies = copies;
}

static const char *copy_of(const struct http *h, const char *file) {
        int error;

        return file && h->copies.find ? h->copies.find(h->copies.userdata, file, &error) : file;
}

static bool exists(const struct http *h, const char *file) {
        int error;

        if (!h->copies.find)
                return access(file, F_OK) == 0;
        h->copies.find(h->copies.userdata, file, &error);
        return error != -ENOENT;
}

/* A master adopted with an external CA has only a signing request at first. The API server's health
 * endpoints also answer anonymous clients, so the master can hold the VIP in the meantime. */
static bool awaits_signature(const struct http *h, const char *cert_file) {
        return cert_file && !strcmp(cert_file, TRIARCH_HEALTH_CRT) && !exists(h, cert_file) &&
               exists(h, TRIARCH_HEALTH_CSR);
}

static void set_tls(const struct http *h, CURL *e, const struct http_request *q) {
        bool anonymous = awaits_signature(h, q->cert_file);

        curl_mutual_tls(e, copy_of(h, q->ca_file), anonymous ? NULL : copy_of(h, q->cert_file),
                        anonymous ? NULL : copy_of(h, q->key_file));
        curl_set(e, CURLOPT_SSL_ENABLE_ALPN, 0L);
}

static void set_options(struct http_call *c, const struct http_request *q) {
        long ms = q->timeout_us / 1000 < MIN_TIMEOUT_MS ? MIN_TIMEOUT_MS : (long)(q->timeout_us / 1000);
        CURL *e = c->easy;

        curl_defaults(e, q->url, "http,https");
        curl_set(e, CURLOPT_PRIVATE, c);
        curl_set(e, CURLOPT_ERRORBUFFER, c->error);
        curl_set(e, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        curl_set(e, CURLOPT_WRITEFUNCTION, on_body);
        curl_set(e, CURLOPT_WRITEDATA, c);
        curl_set(e, CURLOPT_CONNECTTIMEOUT_MS, ms);
        curl_set(e, CURLOPT_FRESH_CONNECT, (long)q->fresh);
        if (c->hold)
                curl_set(e, CURLOPT_CONNECT_ONLY, 1L);
        else
                curl_set(e, CURLOPT_TIMEOUT_MS, ms);
        if (q->connect_to) {
                c->connect_to.data = (char *)q->connect_to;
                curl_set(e, CURLOPT_CONNECT_TO, &c->connect_to);
                curl_set(e, CURLOPT_FORBID_REUSE, 1L);
                curl_set(e, CURLOPT_SSL_SESSIONID_CACHE, 0L);
                curl_set(e, CURLOPT_DEBUGFUNCTION, on_trace);
                curl_set(e, CURLOPT_DEBUGDATA, c);
                curl_set(e, CURLOPT_VERBOSE, 1L); /* the output goes only to on_trace() */
        }
        if (q->header) {
                c->header.data = (char *)q->header;
                curl_set(e, CURLOPT_HTTPHEADER, &c->header);
        }
        set_tls(c->http, e, q);
}

/* Replaces the pool of connections when it expires. libcurl refuses to free a pool that is in use, so the
 * last call that uses an expired pool frees it. */
static int use_current_pool(struct http_call *c) {
        struct http *h = c->http;

        if (h->pool && monotonic_us() >= h->pool_expires_us)
                curl_share_cleanup(TAKE_PTR(h->pool));
        if (!h->pool) {
                h->pool = curl_share_init();
                h->pool_expires_us = monotonic_us() + (int64_t)LIFETIME_S * 1000000;
                if (!h->pool || curl_share_setopt(h->pool, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT))
                        return -ENOMEM;
        }
        c->pool = h->pool;
        curl_set(c->easy, CURLOPT_SHARE, c->pool);
        return 0;
}

/* Limits the reuse of connections, so that the checks see renewed certificates. */
static int limit_lifetime(struct http_call *c) {
        return c->hold || curl_try_connection_lifetime(c->easy, LIFETIME_S) ? 0 : use_current_pool(c);
}

static int call_new(struct http *h, const struct http_request *q, bool hold, http_done_fn done,
                    void *userdata, struct http_call **ret) {
        struct http_call *c = calloc(1, sizeof *c);

        if (!c)
                return -ENOMEM;
        *c = (struct http_call){
                .http = h, .done = done, .userdata = userdata, .max_body = q->max_body, .hold = hold
        };
        c->body = calloc(1, 1);
        c->easy = curl_easy_init();
        if (!c->body || !c->easy) {
                http_call_free(c);
                return -ENOMEM;
        }
        set_options(c, q);
        if (limit_lifetime(c) < 0 || curl_multi_add_handle(h->multi, c->easy) != CURLM_OK) {
                http_call_free(c);
                return -ENOMEM;
        }
        *ret = c;
        return 0;
}

int http_get(struct http *h, const struct http_request *q, http_done_fn done, void *userdata,
             struct http_call **ret) {
        return call_new(h, q, false, done, userdata, ret);
}

int http_hold(struct http *h, const struct http_request *q, http_done_fn done, void *userdata,
              struct http_call **ret) {
        return call_new(h, q, true, done, userdata, ret);
}

void http_call_free(struct http_call *c) {
        if (!c)
                return;
        sd_event_source_disable_unref(c->closed);
        if (c->easy) {
                curl_multi_remove_handle(c->http->multi, c->easy);
                curl_easy_cleanup(c->easy);
        }
        if (c->pool && c->pool != c->http->pool)
                curl_share_cleanup(c->pool);
        free(c->body);
        free(c);
}
