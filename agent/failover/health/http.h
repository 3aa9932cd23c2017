/* An HTTP GET client for the event loop. It uses libcurl's multi interface, with the sockets and the timer
 * as sd-event sources. It speaks HTTP/1.1 without proxies, redirects or cookies, and rejects host names,
 * so it never resolves one. Nothing blocks, except that libcurl reads the certificate files when it
 * connects, unless they are copies in memory (http_use_copies()). */
#ifndef AGENT_HEALTH_HTTP_H
#define AGENT_HEALTH_HTTP_H

#include "agent/base/util/macros.h"
#include <stdint.h>
#include <systemd/sd-event.h>

struct http;
struct http_call;

struct http_request {    /* borrowed: must outlive the calls made with it */
        const char *url; /* http or https; an IP address, unless connect_to is set */
        const char *ca_file, *cert_file, *key_file; /* for https; cert_file and key_file may be NULL */
        uint32_t timeout_us;
        bool fresh;      /* use a new connection, because open ones use an older client certificate */
        size_t max_body; /* the rest is discarded; more than 4 MiB of it causes HTTP_BROKEN */
        /* NULL, or "::ADDRESS:PORT" to connect there instead of to the URL's host, which the certificate must
         * still name. Such a connection is never reused, so each request sees the current certificate. */
        const char *connect_to;
        const char *header; /* NULL, or an additional "Name: value" */
};
enum http_failure {
        HTTP_ANSWERED, /* status is valid */
        HTTP_REFUSED,  /* connection refused */
        HTTP_TIMEOUT,
        HTTP_BROKEN,      /* any other connection failure */
        HTTP_UNTRUSTED,   /* verification of the server's certificate failed */
        HTTP_LOCAL_FILES, /* a local certificate or key file is missing or invalid */
};
struct http_result {
        enum http_failure failure;
        unsigned status;  /* 200, ... */
        const char *body; /* NUL-terminated, valid during the callback */
        size_t size;
        const char *error; /* human-readable; "" with HTTP_ANSWERED */
        /* With connect_to: the bytes that the server sent at once in reply to the ClientHello. 0: unknown. */
        size_t first_flight;
};
/* Receives the result. The call is freed when the callback returns. The callback may start another call. */
typedef void (*http_done_fn)(void *userdata, const struct http_result *r);

/* Returns 0, or -EINVAL unless `url` is an http or https URL whose host is an IP address. */
int http_check_url(const char *url);

int http_new(sd_event *loop, struct http **ret);
void http_free(struct http *h); /* free all its calls first */
/* Copies in memory of the requests' certificate and key files. */
struct http_copies {
        /* Returns the path of the copy. *ret_error is 0, or the negative errno of reading the original. */
        const char *(*find)(void *userdata, const char *original, int *ret_error);
        void (*explain)(void *userdata, char *text, size_t size); /* makes an error name the original */
        void *userdata;
};
void http_use_copies(struct http *h, struct http_copies copies);
int http_get(struct http *h, const struct http_request *q, http_done_fn done, void *userdata,
             struct http_call **ret);
/* Connects, completes any TLS handshake, and keeps the connection idle. Calls `done` once: when connecting
 * fails, or with HTTP_BROKEN as soon as the peer closes the connection. */
int http_hold(struct http *h, const struct http_request *q, http_done_fn done, void *userdata,
              struct http_call **ret);
/* Cancels and frees a call without invoking its callback. Accepts NULL. */
void http_call_free(struct http_call *c);
DEFINE_CLEANUP(struct http *, http_free)

#endif
