#include "agent/base/clients/gap_meter.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/monotonic.h"
#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/socket.h>

enum { MAX_PENDING = 256 };

struct request {
        CURL *easy;
        bool pending;
        curl_socket_t socket; /* valid while the request is pending; libcurl owns it */
};

struct gap_meter {
        struct gap_meter_request question;
        CURLM *multi;
        struct request requests[MAX_PENDING];
        size_t n_requests;
        int64_t served_us; /* how long the server took for the last response, from the connection on */
        pthread_t thread;
        bool running;
        atomic_bool stopping;
        pthread_mutex_t lock; /* protects the fields below */
        struct gap_meter_measure measure;
        int64_t answered_us; /* time of the last response */
};

static size_t ignore(char *data, size_t size, size_t n, void *userdata) {
        (void)data;
        (void)userdata;
        return size * n;
}

static int note_socket(void *userdata, curl_socket_t socket, curlsocktype purpose) {
        struct request *r = userdata;

        (void)purpose;
        r->socket = socket;
        return CURL_SOCKOPT_OK;
}

static bool request_init(struct request *r, const struct gap_meter_request *q) {
        CURL *c = r->easy = curl_easy_init();

        if (!c)
                return false;
        curl_defaults(c, q->url, "https");
        curl_mutual_tls(c, q->ca_file, NULL, NULL);
        curl_set(c, CURLOPT_TIMEOUT_MS, (long)q->timeout_ms);
        curl_set(c, CURLOPT_FRESH_CONNECT, 1L);
        curl_set(c, CURLOPT_FORBID_REUSE, 1L);
        curl_set(c, CURLOPT_SSL_SESSIONID_CACHE, 0L);
        curl_set(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        curl_set(c, CURLOPT_WRITEFUNCTION, ignore);
        curl_set(c, CURLOPT_SOCKOPTFUNCTION, note_socket);
        curl_set(c, CURLOPT_SOCKOPTDATA, r);
        return true;
}

static bool is_connected(const struct request *r) {
        struct sockaddr_storage peer;
        socklen_t size = sizeof peer;

        return r->pending && r->socket != CURL_SOCKET_BAD &&
               getpeername(r->socket, (struct sockaddr *)&peer, &size) == 0;
}

/* Returns the time between two requests. At a fixed rate, a server that is slower than the meter falls
 * behind until its health checks time out. The response time keeps a slow server's backlog at about one
 * request, and the backlog slows the meter when no response comes. Requests without a connection cost the
 * server nothing, so the end of an outage is still measured precisely. */
static int64_t interval_us(const struct gap_meter *p) {
        int64_t backlog = 0;

        for (size_t i = 0; i < p->n_requests; i++)
                backlog += is_connected(&p->requests[i]);
        return MAX((int64_t)p->question.interval_ms * 1000 * (backlog > 2 ? backlog - 1 : 1),
                   backlog > 0 ? p->served_us : 0);
}

static struct request *idle_request(struct gap_meter *p) {
        for (size_t i = 0; i < p->n_requests; i++)
                if (!p->requests[i].pending)
                        return &p->requests[i];
        if (p->n_requests == MAX_PENDING || !request_init(&p->requests[p->n_requests], &p->question))
                return NULL;
        return &p->requests[p->n_requests++];
}

/* Sends one request, unless MAX_PENDING requests are already pending, which is enough to detect a
 * response. */
static void send_request(struct gap_meter *p) {
        struct request *r = idle_request(p);

        if (!r || curl_multi_add_handle(p->multi, r->easy) != CURLM_OK)
                return;
        r->pending = true;
        r->socket = CURL_SOCKET_BAD;
        pthread_mutex_lock(&p->lock);
        p->measure.asked++;
        pthread_mutex_unlock(&p->lock);
}

static void record_gap(struct gap_meter *p, int64_t now_us) {
        if (now_us - p->answered_us > p->measure.gap_us)
                p->measure.gap_us = now_us - p->answered_us;
}

static void record_result(struct gap_meter *p, CURLcode code, long status) {
        pthread_mutex_lock(&p->lock);
        if (code == CURLE_OK && status < 500) {
                int64_t now_us = monotonic_us();

                record_gap(p, now_us);
                p->answered_us = now_us;
                p->measure.answered++;
        } else if (code == CURLE_OK) {
                snprintf(p->measure.problem, sizeof p->measure.problem, "HTTP status %ld", status);
        } else {
                snprintf(p->measure.problem, sizeof p->measure.problem, "%s", curl_easy_strerror(code));
        }
        pthread_mutex_unlock(&p->lock);
}

/* Leaves out the time to connect, which includes a repeated SYN after a failover. */
static int64_t served_us(CURL *c) {
        curl_off_t total = 0, connected = 0;

        curl_easy_getinfo(c, CURLINFO_TOTAL_TIME_T, &total);
        curl_easy_getinfo(c, CURLINFO_CONNECT_TIME_T, &connected);
        return total - connected;
}

static void collect(struct gap_meter *p) {
        CURLMsg *m;
        int left;

        while ((m = curl_multi_info_read(p->multi, &left))) {
                CURL *c = m->easy_handle;
                CURLcode code = m->data.result; /* removing the handle frees *m */
                long status = 0;

                curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &status);
                record_result(p, code, status);
                if (code == CURLE_OK)
                        p->served_us = served_us(c);
                curl_multi_remove_handle(p->multi, c);
                for (size_t i = 0; i < p->n_requests; i++)
                        p->requests[i].pending &= p->requests[i].easy != c;
        }
}

static void *run(void *arg) {
        struct gap_meter *p = arg;
        int64_t sent_us = 0; /* when the last request was due */
        int running;

        while (!p->stopping) {
                int64_t now_us = monotonic_us(), pause_us = interval_us(p), left_us;

                if (now_us >= sent_us + pause_us) {
                        send_request(p);
                        sent_us += pause_us;
                        if (sent_us + pause_us < now_us) /* skip missed intervals */
                                sent_us = now_us;
                }
                curl_multi_perform(p->multi, &running);
                collect(p);
                left_us = sent_us + interval_us(p) - monotonic_us();
                curl_multi_poll(p->multi, NULL, 0, left_us > 0 ? (int)((left_us + 999) / 1000) : 0, NULL);
        }
        return NULL;
}

int gap_meter_new(const struct gap_meter_request *q, struct gap_meter **ret, struct error *e) {
        CLEANUP(gap_meter_freep) struct gap_meter *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return error_memory(e);
        p->question = *q;
        p->answered_us = monotonic_us();
        pthread_mutex_init(&p->lock, NULL);
        if (!(p->multi = curl_multi_init()))
                return error_memory(e);
        if ((r = pthread_create(&p->thread, NULL, run, p)) != 0)
                return error_set(e, EXIT_FAILED, "failed to create a thread: %s", strerror(r));
        p->running = true;
        *ret = TAKE_PTR(p);
        return 0;
}

void gap_meter_take(struct gap_meter *p, struct gap_meter_measure *ret) {
        pthread_mutex_lock(&p->lock);
        record_gap(p, monotonic_us());
        *ret = p->measure;
        p->measure = (struct gap_meter_measure){ 0 };
        pthread_mutex_unlock(&p->lock);
}

void gap_meter_free(struct gap_meter *p) {
        if (!p)
                return;
        p->stopping = true;
        if (p->running)
                pthread_join(p->thread, NULL);
        for (size_t i = 0; i < p->n_requests; i++) {
                curl_multi_remove_handle(p->multi, p->requests[i].easy);
                curl_easy_cleanup(p->requests[i].easy);
        }
        curl_multi_cleanup(p->multi);
        pthread_mutex_destroy(&p->lock);
        free(p);
}
