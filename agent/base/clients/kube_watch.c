#include "agent/base/clients/kube_watch.h"
#include "agent/base/clients/kube_filter.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include <assert.h>
#include <errno.h>

enum {
        STREAMS = 3,
        EVENT_MAX = 16 << 20, /* as for any other response */
        BUFFER_KEPT = 65536,
        /* A watch is silent for long. Keepalives notice when the VIP has moved to another master. */
        KEEPALIVE_S = 2,
};
constexpr long CONNECT_MS = 5000;

struct stream {
        struct kube *kube;
        struct curl_slist *headers;
        kube_object_fn fn;
        void *userdata;
        char subject[KUBE_SUBJECT_SIZE], fields[KUBE_FIELDS_SIZE];
        struct kube_filter filter;
        struct kube_reply line; /* the incomplete event */
        size_t room;
        int failure; /* why the transfer was aborted, or 0 */
};
struct kube_watch {
        const struct kube_identity *who;
        void *userdata;
        unsigned keepalive_s;
        CURLM *multi;
        struct stream v[STREAMS];
        size_t n;
};

int kube_watch_new(const struct kube_identity *who, void *userdata, struct kube_watch **ret,
                   struct error *e) {
        CLEANUP(kube_watch_freep) struct kube_watch *w = calloc(1, sizeof *w);

        if (!w || !(w->multi = curl_multi_init()))
                return error_memory(e);
        w->keepalive_s = KEEPALIVE_S;
        w->who = who;
        w->userdata = userdata;
        *ret = TAKE_PTR(w);
        return 0;
}

void kube_watch_keepalive(struct kube_watch *w, unsigned seconds) {
        w->keepalive_s = seconds;
}

void kube_watch_free(struct kube_watch *w) {
        if (!w)
                return;
        for (struct stream *s = w->v; s < w->v + w->n; s++) {
                curl_multi_remove_handle(w->multi, s->kube->easy);
                kube_free(s->kube);
                curl_slist_free_all(s->headers);
                free(s->line.body);
        }
        curl_multi_cleanup(w->multi);
        free(w);
}

/* ---- events ---- */

static int deliver(struct stream *s) {
        CLEANUP(jread_decref) json_t *event = kube_reply_json(&s->line);
        const char *type = json_text(event, "type");

        s->line.size = 0;
        s->filter = kube_filter_begin(s->fields);
        if (s->room > BUFFER_KEPT) {
                free(TAKE_PTR(s->line.body));
                s->room = 0;
        }
        if (!strcmp(type, "ADDED") || !strcmp(type, "MODIFIED") || !strcmp(type, "DELETED"))
                return s->fn(s->userdata, json_object_get(event, "object"), !strcmp(type, "DELETED"));
        return -ESTALE; /* an ERROR event, or the Status of a rejected request */
}

static int append(struct stream *s, const char *data, size_t n) {
        if (n > EVENT_MAX - s->line.size)
                return -EMSGSIZE;
        if (!s->line.body || s->line.size + n > s->room) {
                size_t room = 2 * (s->line.size + n);
                char *grown = realloc(s->line.body, room);

                if (!grown)
                        return -ENOMEM;
                s->line.body = grown;
                s->room = room;
        }
        s->line.size = kube_filter_feed(&s->filter, data, n, s->line.body, s->line.size);
        return 0;
}

/* Each event is one line of JSON. */
static size_t on_data(char *data, size_t size, size_t n, void *userdata) {
        struct stream *s = userdata;

        for (size_t left = size * n; left > 0 && s->failure == 0;) {
                const char *end = memchr(data, '\n', left);
                size_t length = end ? (size_t)(end - data) + 1 : left;

                if ((s->failure = append(s, data, length)) == 0 && end)
                        s->failure = deliver(s);
                data += length;
                left -= length;
        }
        return s->failure ? 0 : size * n;
}

/* ---- transfers ---- */

static int start(struct kube_watch *w, struct stream *s, const struct kube_ref *ref, const char *version,
                 struct error *e) {
        const struct kube_ref collection = { ref->api_version, ref->kind, ref->namespace, NULL };
        char path[KUBE_PATH_SIZE], request[2 * KUBE_PATH_SIZE];
        CURL *easy = s->kube->easy;
        int r = kube_path(&collection, path, e);

        if (r < 0)
                return r;
        snprintf(request, sizeof request, "%s?watch=1&timeoutSeconds=3600&resourceVersion=%s%s%s", path,
                 version, ref->name ? "&fieldSelector=metadata.name%3D" : "", ref->name ? ref->name : "");
        if ((r = kube_prepare_stream(s->kube, request, &s->headers)) < 0)
                return error_errno(e, r, NULL, "%s: failed to start a watch", s->subject);
        curl_set(easy, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
        curl_set(easy, CURLOPT_TCP_KEEPALIVE, 1L);
        curl_set(easy, CURLOPT_TCP_KEEPIDLE, (long)w->keepalive_s);
        curl_set(easy, CURLOPT_TCP_KEEPINTVL, (long)w->keepalive_s);
        curl_set(easy, CURLOPT_WRITEFUNCTION, on_data);
        curl_set(easy, CURLOPT_WRITEDATA, s);
        return curl_multi_add_handle(w->multi, easy) == CURLM_OK ? 0 : error_memory(e);
}

/* Takes over the client. */
static struct stream *add_stream(struct kube_watch *w, struct kube *k, const struct kube_ref *ref,
                                 const char *fields, kube_object_fn fn) {
        struct stream *s = &w->v[w->n++];

        s->kube = k;
        s->fn = fn;
        s->userdata = w->userdata;
        kube_subject(ref, s->subject);
        kube_wrap_fields("type object", fields, s->fields);
        s->filter = kube_filter_begin(s->fields);
        kube_limits(k, 0, 0);
        return s;
}

int kube_watch_add_fields(struct kube_watch *w, const struct kube_ref *ref, const char *fields,
                          kube_object_fn fn, struct error *e) {
        const struct kube_query query = { .ref = *ref, .fields = fields };
        char version[KUBE_VERSION_SIZE];
        struct stream *s;
        struct kube *k;
        int r;

        if (w->n == STREAMS)
                return error_set(e, EXIT_FAILED, "too many watches");
        if ((r = kube_new(w->who, &k, e)) < 0)
                return r;
        s = add_stream(w, k, ref, fields, fn);
        if ((r = kube_query_each(k, &query, fn, w->userdata, version, e)) < 0)
                return r;
        return start(w, s, ref, version, e);
}

int kube_watch_add_object(struct kube_watch *w, const char *kubeconfig, const char *server,
                          const struct kube_ref *ref, kube_object_fn fn, struct error *e) {
        struct kube *k;
        int r;

        assert(w->n == 0 && ref->name);
        if ((r = kube_open(kubeconfig, server, &k, e)) < 0)
                return r;
        return start(w, add_stream(w, k, ref, NULL, fn), ref, "0", e);
}

bool kube_watch_is_open(const struct kube_watch *w) {
        long status = 0;

        curl_easy_getinfo(w->v->kube->easy, CURLINFO_RESPONSE_CODE, &status);
        return status == 200;
}

int kube_watch_add(struct kube_watch *w, const struct kube_ref *ref, kube_object_fn fn, struct error *e) {
        return kube_watch_add_fields(w, ref, NULL, fn, e);
}

static int ended(const struct kube_watch *w, const CURLMsg *m, struct error *e) {
        const struct stream *s = w->v;

        while (s + 1 < w->v + w->n && s->kube->easy != m->easy_handle)
                s++;
        error_set(e, EXIT_FAILED, "%s: the watch on %s has ended: %s", s->subject, s->kube->server,
                  s->failure == -ESTALE        ? "the API server reported an error"
                  : s->failure                 ? strerror(-s->failure)
                  : m->data.result == CURLE_OK ? "the API server closed it"
                                               : curl_easy_strerror(m->data.result));
        return s->failure ? s->failure : -EAGAIN;
}

int kube_watch_run(struct kube_watch *w, unsigned timeout_ms, struct error *e) {
        CURLMcode code = curl_multi_poll(w->multi, NULL, 0, (int)timeout_ms, NULL);
        const CURLMsg *message;
        int count;

        if (code != CURLM_OK || (code = curl_multi_perform(w->multi, &count)) != CURLM_OK)
                return error_set(e, EXIT_FAILED, "failed to watch the cluster: %s",
                                 curl_multi_strerror(code));
        message = curl_multi_info_read(w->multi, &count);
        return message ? ended(w, message, e) : 0;
}
