/* Internals of the Kubernetes client: single calls, object paths and error responses. Private to kube*.c
 * and their tests. */
#ifndef AGENT_CLIENTS_KUBE_PRIV_H
#define AGENT_CLIENTS_KUBE_PRIV_H

#include "agent/base/clients/curl.h"
#include "agent/base/clients/kube.h"
#include <pthread.h>
#include <stdint.h>

enum { KUBE_EXTRA_TRIES = 5 };

struct kube {
        CURL *easy;                                /* shared by all calls to keep the connection */
        char *server, *ca_pem, *crt_pem, *key_pem; /* keys and tokens are wiped */
        char *crt_file, *key_file;
        int ca_fd;           /* ca_pem as a file, for a libcurl that needs one; else negative */
        char *authorization; /* a whole header line, or NULL */
        unsigned timeout_ms, max_wait_ms;
        unsigned extra_tries;  /* retries past the deadline since the last final response */
        bool too_slow;         /* the last attempt was sent, but timed out */
        pthread_mutex_t *held; /* by the caller, and released during a request (kube_parallel.h); or NULL */
        int64_t call_us;       /* the duration of the last call */
};
/* Creates a client with the same identity and limits. Returns NULL if out of memory. */
struct kube *kube_copy(const struct kube *k);

struct kube_request {
        const char *method, *path; /* "PATCH", "/api/v1/nodes/n1?..." */
        const char *content_type;  /* media type of the body */
        const char *body;          /* NULL: none */
        const char *subject;       /* "Node n1", for messages */
        bool any_type;             /* the response need not be JSON */
        const char *accept;        /* a whole Accept header line, or NULL */
        char *warnings; /* receives those of the response, as kube_warning_add() joins them; or NULL */
        size_t warnings_size;
        const char *fields; /* to keep of a successful response, as in kube_filter.h; NULL: all */
};
struct kube_reply {
        long status;
        char *body; /* NUL-terminated; malloc'ed */
        size_t size;
};
void kube_reply_done(struct kube_reply *r);
/* Parses the body. An escaped NUL or unpaired surrogate becomes U+FFFD, and a byte that is not valid UTF-8
 * becomes '?'. Returns NULL if the body is not JSON. Pure. */
json_t *kube_reply_json(const struct kube_reply *reply);

enum { KUBE_FIELDS_SIZE = 1024 };
/* Builds the field list "OUTER{FIELDS}", where `fields` is that of a struct kube_query. Pure. */
void kube_wrap_fields(const char *outer, const char *fields, char out[KUBE_FIELDS_SIZE]);

/* Sends one request, and retries it after temporary failures. Returns 0 with the API server's final
 * response in *ret, or a negative errno as in kube.h if there is none. */
[[nodiscard]] int kube_call(struct kube *k, const struct kube_request *q, struct kube_reply *ret,
                            struct error *e);

/* Prepares k->easy for a GET without a limit on its time or size. The caller sets the write function, and
 * frees *ret_headers after the transfer. Returns 0 or a negative errno. */
int kube_prepare_stream(struct kube *k, const char *path, struct curl_slist **ret_headers);

enum { KUBE_PATH_SIZE = 2048 };
/* Builds a path such as "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy", or the path of the
 * collection if ref->name is not set. Returns -EOPNOTSUPP for an unsupported kind, or -EINVAL for a name
 * that is not a valid path segment or for an unexpected or missing namespace. */
[[nodiscard]] int kube_path(const struct kube_ref *ref, char out[KUBE_PATH_SIZE], struct error *e);

/* Converts a non-2xx response into an error message with the object, the API server's reason and a remedy.
 * Returns a negative errno as in kube.h. Pure. */
int kube_status_error(const char *server, const char *subject, const struct kube_reply *reply,
                      struct error *e);
/* Lists the fields of an apply that conflict with other managers. Returns false if there are none. Pure. */
bool kube_status_conflicts(const struct kube_reply *reply, char *out, size_t size);
/* Appends the text of a response header of `n` bytes to the string `out`, if it is a new warning. Pure. */
void kube_warning_add(const char *header, size_t n, char *out, size_t size);
/* Tests whether the response is a temporary failure, so that a retry may succeed soon. */
bool kube_status_is_transient(const struct kube_request *q, const struct kube_reply *reply);

#endif
