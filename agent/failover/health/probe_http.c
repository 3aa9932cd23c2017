#include "agent/base/clients/http_error.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/health/probe.h"
#include "pki/expiry.h"
#include <errno.h>
#include <sys/param.h>

enum { RETRY_US = 10000, RETRY_MAX = 3, ACCURACY_US = 1, FLIGHTS = 3 };

struct flight { /* a request in flight */
        struct http_probe *probe;
        struct http_call *call; /* NULL: the slot is free */
        uint64_t started_us;
};
struct http_probe {
        struct probe_env env;
        enum health_check check;
        struct http_request request;
        uint32_t interval_us;
        bool hold;
        sd_event_source *timer;
        struct flight flight[FLIGHTS];
        struct http_call *held;
        uint64_t started_us; /* of the last request */
        unsigned retries;    /* consecutive quick retries */
};

static uint64_t now_us(void) {
        return (uint64_t)monotonic_us();
}

static void arm(struct http_probe *p, uint64_t at_us) {
        sd_event_source_set_time(p->timer, at_us);
        sd_event_source_set_enabled(p->timer, SD_EVENT_ONESHOT);
}

static enum health_outcome outcome(const struct http_result *r) {
        switch (r->failure) {
        case HTTP_ANSWERED:
                return r->status == 200 ? HEALTH_OK : HEALTH_ERROR;
        case HTTP_REFUSED:
                return HEALTH_REFUSED;
        case HTTP_TIMEOUT:
                return HEALTH_TIMEOUT;
        case HTTP_LOCAL_FILES:
                return HEALTH_UNKNOWN; /* says nothing about the server; the certificates may not exist yet */
        case HTTP_BROKEN:
        case HTTP_UNTRUSTED:
                break;
        }
        return HEALTH_ERROR;
}

/* Explains a 401 response if the client certificate has expired. This reads the same small file as every
 * new connection does. */
static bool describe_expired(const struct http_probe *p, char detail[HEALTH_REASON]) {
        char when[TIME_TEXT_SIZE];
        time_t end;

        if (!p->request.cert_file || pki_expires_at(p->request.cert_file, &end) < 0 || end >= time(NULL))
                return false;
        time_text((struct timespec){ .tv_sec = end }, when);
        snprintf(detail, HEALTH_REASON,
                 "client certificate %.120s expired on %.10s. Run `triarch certs renew healthcheck-client`",
                 p->request.cert_file, when);
        return true;
}

void probe_describe_failure(const struct http_request *q, const struct http_result *r,
                            char detail[HEALTH_REASON]) {
        if (r->failure == HTTP_REFUSED)
                snprintf(detail, HEALTH_REASON, "connection refused (%.200s)", q->url);
        else if (r->failure == HTTP_TIMEOUT)
                snprintf(detail, HEALTH_REASON, "no response within %u ms (%.200s)", q->timeout_us / 1000,
                         q->url);
        else if (r->failure == HTTP_LOCAL_FILES)
                snprintf(detail, HEALTH_REASON, "%.150s (%.100s)", r->error, q->url);
        else
                snprintf(detail, HEALTH_REASON, "%s (%.90s: %.120s)",
                         r->failure == HTTP_UNTRUSTED ? "its certificate is not valid"
                                                      : "the connection fails",
                         q->url, r->error);
}

static void describe(const struct http_probe *p, const struct http_result *r, char detail[HEALTH_REASON]) {
        struct http_error fault = http_error_of(r->failure == HTTP_ANSWERED ? r->body : "");

        if (r->failure != HTTP_ANSWERED)
                probe_describe_failure(&p->request, r, detail);
        else if (r->status == 200)
                snprintf(detail, HEALTH_REASON, "HTTP 200");
        else
                snprintf(detail, HEALTH_REASON, "returned HTTP %u%s%.*s (%.80s)", r->status,
                         fault.size ? ": " : "", MIN(fault.size, 140), fault.text, p->request.url);
}

/* Cancels the requests that started at or before than_us. */
static void drop_older(struct http_probe *p, uint64_t than_us) {
        for (size_t i = 0; i < FLIGHTS; i++)
                if (p->flight[i].call && p->flight[i].started_us <= than_us) {
                        http_call_free(p->flight[i].call);
                        p->flight[i].call = NULL;
                }
}

/* Returns a free slot, or NULL if the maximum number of requests is in flight. */
static struct flight *free_flight(struct http_probe *p) {
        for (size_t i = 0; i < FLIGHTS; i++)
                if (!p->flight[i].call)
                        return &p->flight[i];
        return NULL;
}

static void on_closed(void *userdata, const struct http_result *r) {
        struct http_probe *p = userdata;

        p->held = NULL;
        if (r->failure != HTTP_BROKEN && r->failure != HTTP_REFUSED)
                return; /* failed to connect; the next probe finds out why */
        /* Pending requests continue: a healthy API server also closes an idle connection, and it logs an
         * error for each request that a client abandons. */
        p->retries = 0;
        http_probe_now(p);
}

/* Returns the time of the next request, after a request has completed. */
static uint64_t next_us(struct http_probe *p, const struct http_result *r, uint64_t t) {
        uint64_t at_us = p->started_us + p->interval_us;

        if (r->failure != HTTP_REFUSED && r->failure != HTTP_BROKEN)
                p->retries = 0;
        else if (p->retries++ < RETRY_MAX)
                at_us = t + RETRY_US;
        return at_us > t ? at_us : t + 1;
}

static void on_answer(void *userdata, const struct http_result *r) {
        struct flight *f = userdata;
        struct http_probe *p = f->probe;
        char detail[HEALTH_REASON];
        uint64_t t = now_us();
        struct health_result result = { .outcome = outcome(r),
                                        .detail = detail,
                                        .started_us = f->started_us,
                                        .took_us = (uint32_t)(t - f->started_us),
                                        .status = r->failure == HTTP_ANSWERED ? r->status : 0 };

        f->call = NULL;
        p->request.fresh = r->failure == HTTP_ANSWERED && r->status == 401;
        if (r->failure != HTTP_TIMEOUT)
                drop_older(p, f->started_us);
        if (p->hold && !p->held && r->failure == HTTP_ANSWERED)
                (void)http_hold(p->env.http, &p->request, on_closed, p, &p->held); /* retried later */
        arm(p, next_us(p, r, t));
        if (result.status == 401 && describe_expired(p, detail)) {
                result.status = 0;
                result.fault = HEALTH_FAULT_CLIENT_CERT;
        } else {
                describe(p, r, detail);
        }
        p->env.report(p->env.userdata, p->check, &result);
}

static void probe(struct http_probe *p) {
        struct flight *f = free_flight(p);

        if (!f) {
                sd_event_source_set_enabled(p->timer, SD_EVENT_OFF); /* the next result rearms it */
                return;
        }
        p->started_us = f->started_us = now_us();
        arm(p, p->started_us + p->interval_us);
        if (http_get(p->env.http, &p->request, on_answer, f, &f->call) < 0)
                p->env.report(p->env.userdata, p->check,
                              &(struct health_result){ .outcome = HEALTH_UNKNOWN,
                                                       .detail = "out of memory",
                                                       .started_us = p->started_us });
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        (void)s;
        (void)usec;
        probe(userdata);
        return 0;
}

/* If all slots are in use, cancels the oldest request to make room. */
void http_probe_now(struct http_probe *p) {
        struct flight *oldest = &p->flight[0];

        for (size_t i = 1; i < FLIGHTS; i++)
                if (p->flight[i].started_us < oldest->started_us)
                        oldest = &p->flight[i];
        if (!free_flight(p))
                drop_older(p, oldest->started_us);
        probe(p);
}

int http_probe_new(const struct probe_env *env, enum health_check check, const struct http_request *q,
                   uint32_t interval_us, bool hold, struct http_probe **ret) {
        CLEANUP(http_probe_freep) struct http_probe *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return -ENOMEM;
        *p = (struct http_probe){
                .env = *env, .check = check, .request = *q, .interval_us = interval_us, .hold = hold
        };
        for (size_t i = 0; i < FLIGHTS; i++)
                p->flight[i].probe = p;
        r = sd_event_add_time_relative(env->loop, &p->timer, CLOCK_MONOTONIC, 0, ACCURACY_US, on_timer, p);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(p);
        return 0;
}

void http_probe_free(struct http_probe *p) {
        if (!p)
                return;
        drop_older(p, UINT64_MAX);
        http_call_free(p->held);
        sd_event_source_disable_unref(p->timer);
        free(p);
}
