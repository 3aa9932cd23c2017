/* One Kubernetes API call over libcurl, with retries. */
#include "agent/base/clients/kube_filter.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "version.h"
#include <errno.h>
#include <sys/mman.h>

/* etcd stores objects of up to 1.5 MiB, and JSON escapes can make them six times as large. */
constexpr long MAX_REPLY = 16 << 20;
enum { PAUSE_MS = 100, PAUSE_MAX_MS = 2000, RETRY_AFTER_MAX_S = 10 };
enum { EXTRA_PAUSE_MAX_MS = 4000 };

struct exchange {
        struct kube *k;
        const struct kube_request *q;
        struct kube_reply *reply;
        struct kube_filter filter;
        size_t room;
        bool too_large;
        char error[CURL_ERROR_SIZE];
};

void kube_reply_done(struct kube_reply *r) {
        secret_free_bytes(r->body, r->size);
        *r = (struct kube_reply){ 0 };
}

/* Doubles the buffer by copying instead of with realloc(), so that the old memory can be wiped: responses
 * may contain Secrets. */
static int grow(struct exchange *x, size_t want) {
        size_t room = x->room ? x->room : 8192;
        char *body;

        while (room < want)
                room *= 2;
        if (room == x->room)
                return 0;
        if (!(body = malloc(room)))
                return -ENOMEM;
        if (x->reply->body)
                memcpy(body, x->reply->body, x->reply->size);
        secret_free_bytes(x->reply->body, x->reply->size);
        x->reply->body = body;
        x->room = room;
        return 0;
}

static bool is_filtered(const struct exchange *x) {
        long status = 0;

        curl_easy_getinfo(x->k->easy, CURLINFO_RESPONSE_CODE, &status);
        return x->q->fields && status / 100 == 2;
}

static size_t on_body(char *data, size_t size, size_t n, void *userdata) {
        struct exchange *x = userdata;
        struct kube_reply *r = x->reply;

        x->too_large = n > MAX_REPLY - r->size;
        if (x->too_large || grow(x, r->size + n + 1) < 0)
                return 0; /* libcurl then returns CURLE_WRITE_ERROR */
        if (is_filtered(x))
                r->size = kube_filter_feed(&x->filter, data, n * size, r->body, r->size);
        else {
                memcpy(r->body + r->size, data, n * size);
                r->size += n * size;
        }
        r->body[r->size] = '\0';
        return n * size;
}

static size_t on_header(char *data, size_t size, size_t n, void *userdata) {
        const struct exchange *x = userdata;

        kube_warning_add(data, n * size, x->q->warnings, x->q->warnings_size);
        return n * size;
}

static struct curl_blob blob(const char *text) {
        return (struct curl_blob){ .data = (void *)text, .len = strlen(text), .flags = CURL_BLOB_COPY };
}

/* Before 7.77, libcurl reads a CA only from a file, so it gets one in memory. */
static int set_ca(struct kube *k) {
        struct curl_blob ca = blob(k->ca_pem);
        char path[32];

        if (curl_try_ca_blob(k->easy, &ca))
                return 0;
        if (k->ca_fd < 0) {
                CLEANUP(closep) int fd = memfd_create("ca.crt", MFD_CLOEXEC);

                if (fd < 0)
                        return -errno;
                if (write(fd, ca.data, ca.len) != (ssize_t)ca.len)
                        return -ENOMEM;
                k->ca_fd = fd;
                fd = -EBADF;
        }
        snprintf(path, sizeof path, "/proc/self/fd/%d", k->ca_fd);
        curl_set(k->easy, CURLOPT_CAINFO, path);
        return 0;
}

static int set_identity(struct kube *k) {
        curl_set(k->easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
        curl_set(k->easy, CURLOPT_CAPATH, NULL);
        curl_set(k->easy, CURLOPT_CAINFO, NULL);
        if (!k->ca_pem) {
                curl_set(k->easy, CURLOPT_SSL_VERIFYPEER, 0L);
                curl_set(k->easy, CURLOPT_SSL_VERIFYHOST, 0L);
        }
        if (k->crt_pem) {
                struct curl_blob crt = blob(k->crt_pem), key = blob(k->key_pem);

                curl_set(k->easy, CURLOPT_SSLCERT_BLOB, &crt);
                curl_set(k->easy, CURLOPT_SSLKEY_BLOB, &key);
        } else if (k->crt_file) {
                curl_set(k->easy, CURLOPT_SSLCERT, k->crt_file);
                curl_set(k->easy, CURLOPT_SSLKEY, k->key_file);
        }
        return k->ca_pem ? set_ca(k) : 0;
}

static int add_header(struct curl_slist **headers, const char *line) {
        struct curl_slist *more = curl_slist_append(*headers, line);

        if (more)
                *headers = more;
        return more ? 0 : -ENOMEM;
}

static int make_headers(const struct exchange *x, struct curl_slist **ret) {
        const char *accept = x->q->any_type ? "Accept: */*" : "Accept: application/json";
        char type[128];

        if (add_header(ret, x->q->accept ? x->q->accept : accept) < 0 ||
            (x->k->authorization && add_header(ret, x->k->authorization) < 0))
                return -ENOMEM;
        if (!x->q->body)
                return 0;
        snprintf(type, sizeof type, "Content-Type: %s", x->q->content_type);
        /* Suppress "Expect: 100-continue", which costs a round trip. */
        return add_header(ret, type) < 0 || add_header(ret, "Expect:") < 0 ? -ENOMEM : 0;
}

static int set_request(struct exchange *x, const char *url, struct curl_slist *headers) {
        CURL *easy = x->k->easy;

        curl_easy_reset(easy); /* keeps the connection */
        curl_defaults(easy, url, "https");
        curl_set(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        curl_set(easy, CURLOPT_TIMEOUT_MS, (long)x->k->timeout_ms);
        curl_set(easy, CURLOPT_USERAGENT, KUBE_FIELD_MANAGER "/" TRIARCH_VERSION);
        curl_set(easy, CURLOPT_FOLLOWLOCATION, 0L);
        curl_set(easy, CURLOPT_CUSTOMREQUEST, x->q->method);
        curl_set(easy, CURLOPT_HTTPHEADER, headers);
        curl_set(easy, CURLOPT_WRITEFUNCTION, on_body);
        curl_set(easy, CURLOPT_WRITEDATA, x);
        curl_set(easy, CURLOPT_ERRORBUFFER, x->error);
        if (!x->q->fields) /* checks Content-Length; on_body() checks the size of what is kept */
                curl_set(easy, CURLOPT_MAXFILESIZE, MAX_REPLY);
        if (x->q->warnings) {
                curl_set(easy, CURLOPT_HEADERFUNCTION, on_header);
                curl_set(easy, CURLOPT_HEADERDATA, x);
        }
        if (x->q->body) {
                curl_set(easy, CURLOPT_POSTFIELDSIZE, (long)strlen(x->q->body));
                curl_set(easy, CURLOPT_POSTFIELDS, x->q->body);
        }
        return set_identity(x->k);
}

int kube_prepare_stream(struct kube *k, const char *path, struct curl_slist **ret_headers) {
        struct exchange x = { .k = k, .q = &(struct kube_request){ .method = "GET" } };
        CLEANUP(freep) char *url = NULL;
        int r;

        if (asprintf(&url, "%s%s", k->server, path) < 0)
                return url = NULL, -ENOMEM;
        if ((r = make_headers(&x, ret_headers)) < 0)
                return r;
        r = set_request(&x, url, *ret_headers);
        curl_set(k->easy, CURLOPT_ERRORBUFFER, (char *)NULL);
        curl_set(k->easy, CURLOPT_TIMEOUT_MS, 0L);
        curl_set(k->easy, CURLOPT_MAXFILESIZE, 0L);
        return r;
}

static int out_of_memory(const struct kube_request *q, struct error *e) {
        error_set(e, EXIT_FAILED, "%s: out of memory", q->subject);
        return -ENOMEM;
}

/* Maps libcurl codes to results. -EAGAIN marks a temporary failure. */
static const struct cause {
        CURLcode code;
        int result;
        const char *remedy;
} causes[] = {
        { CURLE_COULDNT_CONNECT, -EAGAIN,
          ". Check that kube-apiserver is running there: see its container logs and `journalctl -u "
          "kubelet`" },
        { CURLE_COULDNT_RESOLVE_HOST, -EAGAIN, "" },
        { CURLE_OPERATION_TIMEDOUT, -EAGAIN, ". Check the logs of kube-apiserver and etcd" },
        { CURLE_GOT_NOTHING, -EAGAIN, "" },
        { CURLE_RECV_ERROR, -EAGAIN, "" },
        { CURLE_SEND_ERROR, -EAGAIN, "" },
        { CURLE_PARTIAL_FILE, -EAGAIN, "" },
        { CURLE_SSL_CONNECT_ERROR, -EAGAIN, "" },
        { CURLE_OUT_OF_MEMORY, -ENOMEM, "" },
        { CURLE_PEER_FAILED_VERIFICATION, -EACCES,
          ". The server certificate is not signed by this cluster's CA, or is not valid for this address" },
        { CURLE_SSL_CERTPROBLEM, -EACCES, ". The client certificate or its key is unusable" },
        { CURLE_SSL_CACERT_BADFILE, -EINVAL, ". The CA certificate is unusable" },
        { CURLE_URL_MALFORMAT, -EINVAL, ". The server address is not a valid URL" },
        { CURLE_UNSUPPORTED_PROTOCOL, -EINVAL, ". The API server URL must begin with https://" },
};

static int failed(const struct exchange *x, CURLcode code, struct error *e) {
        const char *server = x->k->server, *subject = x->q->subject;

        if (x->too_large || code == CURLE_FILESIZE_EXCEEDED) {
                error_set(e, EXIT_FAILED, "%s: the response from %s is larger than %ld MiB", subject, server,
                          MAX_REPLY >> 20);
                return -EMSGSIZE;
        }
        for (size_t i = 0; i < ARRAY_SIZE(causes); i++)
                if (causes[i].code == code) {
                        error_set(e, EXIT_FAILED, "%s: request to %s failed: %s%s", subject, server,
                                  *x->error ? x->error : curl_easy_strerror(code), causes[i].remedy);
                        return causes[i].result;
                }
        error_set(e, EXIT_FAILED, "%s: request to %s failed: %s", subject, server,
                  *x->error ? x->error : curl_easy_strerror(code));
        return code == CURLE_WRITE_ERROR ? -ENOMEM : -EIO;
}

/* Makes one attempt. *ret_pause receives the server's Retry-After in milliseconds, or 0 if there is none. */
static int attempt(struct exchange *x, unsigned *ret_pause, struct error *e) {
        CLEANUP(curl_slist_free_allp) struct curl_slist *headers = NULL;
        CLEANUP(freep) char *url = NULL;
        curl_off_t after = 0;
        CURLcode code;
        long sent = 0;
        int r;

        *ret_pause = 0;
        if (asprintf(&url, "%s%s", x->k->server, x->q->path) < 0)
                return url = NULL, out_of_memory(x->q, e);
        if (make_headers(x, &headers) < 0)
                return out_of_memory(x->q, e);
        if ((r = set_request(x, url, headers)) < 0) {
                error_set(e, EXIT_FAILED, "%s: failed to pass the CA certificate to libcurl: %s",
                          x->q->subject, strerror(-r));
                return r;
        }
        code = curl_easy_perform(x->k->easy);
        curl_easy_getinfo(x->k->easy, CURLINFO_REQUEST_SIZE, &sent);
        x->k->too_slow = code == CURLE_OPERATION_TIMEDOUT && sent > 0;
        if (code != CURLE_OK)
                return failed(x, code, e);
        curl_easy_getinfo(x->k->easy, CURLINFO_RESPONSE_CODE, &x->reply->status);
        if (!x->reply->body && grow(x, 1) < 0)
                return out_of_memory(x->q, e);
        x->reply->body[x->reply->size] = '\0';
        if (curl_easy_getinfo(x->k->easy, CURLINFO_RETRY_AFTER, &after) == CURLE_OK && after > 0)
                *ret_pause = (unsigned)(after < RETRY_AFTER_MAX_S ? after : RETRY_AFTER_MAX_S) * 1000;
        if (!kube_status_is_transient(x->q, x->reply))
                return 0;
        kube_status_error(x->k->server, x->q->subject, x->reply, e);
        return -EAGAIN;
}

/* An API server under load answers 429, and one whose etcd elects a leader answers 5xx. Neither is a reason
 * to fail, even for a caller that does not wait for an unreachable server. The count belongs to the client,
 * so that a lasting overload delays only the first of many calls. */
static bool take_extra_try(struct kube *k, long status, unsigned *pause_ms) {
        if ((status != 429 && status < 500) || k->extra_tries == KUBE_EXTRA_TRIES)
                return false;
        k->extra_tries++;
        if (*pause_ms > EXTRA_PAUSE_MAX_MS)
                *pause_ms = EXTRA_PAUSE_MAX_MS;
        return true;
}

/* Such an attempt takes up to 30 s, which is too long for extra tries. */
static bool webhook_timed_out(const struct kube_reply *reply) {
        const char *cause = reply->size > 0 ? strstr(reply->body, "failed calling webhook") : NULL;

        return cause && (strstr(cause, "deadline exceeded") || strstr(cause, "Timeout exceeded") ||
                         strstr(cause, " timeout"));
}

static int call_with_retries(struct kube *k, const struct kube_request *q, struct kube_reply *ret,
                             struct error *e) {
        int64_t end = monotonic_us() + (int64_t)k->max_wait_ms * 1000;
        unsigned wait = PAUSE_MS, delay_ms;

        for (;;) {
                struct exchange x = { .k = k, .q = q, .reply = ret, .filter = kube_filter_begin(q->fields) };
                long status;
                int r;

                *ret = (struct kube_reply){ 0 };
                if ((r = attempt(&x, &delay_ms, e)) == 0) {
                        k->extra_tries = 0;
                        return 0;
                }
                status = webhook_timed_out(ret) ? 0 : ret->status;
                kube_reply_done(ret);
                if (delay_ms < wait)
                        delay_ms = wait;
                if (r != -EAGAIN || (monotonic_us() + (int64_t)delay_ms * 1000 >= end &&
                                     !take_extra_try(k, status, &delay_ms)))
                        return r;
                wait_pause(delay_ms);
                wait = wait * 2 < PAUSE_MAX_MS ? wait * 2 : PAUSE_MAX_MS;
        }
}

int kube_call(struct kube *k, const struct kube_request *q, struct kube_reply *ret, struct error *e) {
        pthread_mutex_t *held = k->held;
        const int64_t begun_us = monotonic_us();
        int r;

        if (held)
                pthread_mutex_unlock(held);
        r = call_with_retries(k, q, ret, e);
        k->call_us = monotonic_us() - begun_us;
        if (held)
                pthread_mutex_lock(held);
        return r;
}
