/* Lists, page by page. */
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/kube_filter.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include <assert.h>
#include <errno.h>

enum {
        PAGE_ITEMS = 100,
        PAGE_SHRINK = 4,
        PAGES_TO_GROW = 8, /* so that a few large objects do not slow down the rest of a list */
        LIST_TRIES = 3,
};

#define WITHOUT_BULK                                                                                         \
        "metadata{-managedFields *} spec{-containers -initContainers -ephemeralContainers *} "               \
        "status{-images *} *"

struct listing {
        struct kube *kube;
        const struct kube_query *query;
        char subject[KUBE_SUBJECT_SIZE];
        bool cached;
        unsigned limit, pages;  /* items per page; the pages that were read with that limit */
        struct kube_reply page; /* the text */
        json_t *envelope;       /* that page without its items */
};

static void listing_done(struct listing *l) {
        kube_reply_done(&l->page);
        json_decref(l->envelope);
}

static struct listing listing_begin(struct kube *k, const struct kube_query *q, unsigned limit) {
        struct listing l = { .kube = k, .query = q, .cached = q->cached, .limit = limit };

        kube_subject(&q->ref, l.subject);
        return l;
}

static const json_t *metadata_of(const struct listing *l) {
        return json_object_get(l->envelope, "metadata");
}

/* ---- requests ---- */

void kube_wrap_fields(const char *outer, const char *fields, char out[KUBE_FIELDS_SIZE]) {
        snprintf(out, KUBE_FIELDS_SIZE, "%s{%s}", outer, fields ? fields : "metadata{-managedFields *} *");
        assert(strlen(out) < KUBE_FIELDS_SIZE - 1);
}

static void append_selectors(const struct kube_query *q, char path[KUBE_PATH_SIZE]) {
        if (q->ref.name)
                text_append(path, KUBE_PATH_SIZE, "&fieldSelector=metadata.name%%3D%s%s%s", q->ref.name,
                            q->node ? ",spec.nodeName%3D" : "", q->node ?: "");
        else if (q->node)
                text_append(path, KUBE_PATH_SIZE, "&fieldSelector=spec.nodeName%%3D%s%s", q->node,
                            q->unfinished ? ",status.phase!%3DSucceeded,status.phase!%3DFailed" : "");
        else if (q->warnings_of)
                text_append(path, KUBE_PATH_SIZE, "&fieldSelector=type%%3DWarning,involvedObject.name%%3D%s",
                            q->warnings_of);
        if (q->label)
                text_append(path, KUBE_PATH_SIZE, "&labelSelector=%s%s%s", q->label, q->value ? "%3D" : "",
                            q->value ? q->value : "");
}

static int next_path(const struct listing *l, char path[KUBE_PATH_SIZE], struct error *e) {
        const struct kube_ref *ref = &l->query->ref;
        char *token;
        int r;

        if (ref->name && (r = kube_path(ref, path, e)) < 0) /* checks the name */
                return r;
        if ((r = kube_path(&(struct kube_ref){ ref->api_version, ref->kind, ref->namespace, NULL }, path,
                           e)) < 0)
                return r;
        if (!(token = curl_easy_escape(l->kube->easy, json_text(metadata_of(l), "continue"), 0)))
                return error_memory(e);
        text_append(path, KUBE_PATH_SIZE, "?limit=%u%s", l->limit,
                    l->cached && !*token ? "&resourceVersion=0" : "");
        append_selectors(l->query, path);
        if (*token)
                text_append(path, KUBE_PATH_SIZE, "&continue=%s", token);
        curl_free(token);
        return 0;
}

static int request_page(struct listing *l, struct error *e) {
        char path[KUBE_PATH_SIZE], fields[KUBE_FIELDS_SIZE];
        const struct kube_request q = {
                .method = "GET", .path = path, .subject = l->subject, .fields = fields
        };
        int r;

        kube_wrap_fields("metadata items", l->query->fields, fields);
        kube_reply_done(&l->page);
        if ((r = next_path(l, path, e)) < 0 || (r = kube_call(l->kube, &q, &l->page, e)) < 0)
                return r;
        return l->page.status / 100 == 2 ? 0 : kube_status_error(l->kube->server, l->subject, &l->page, e);
}

/* Prepares another attempt after a page was too large or too slow. Returns false if that cannot help. */
static bool shrink(struct listing *l, int r) {
        if (r != -EMSGSIZE && !(r == -EAGAIN && l->kube->too_slow))
                return false;
        l->pages = 0;
        if (l->cached) { /* the cache ignores the limit */
                l->cached = false;
                return r == -EMSGSIZE;
        }
        l->limit /= PAGE_SHRINK;
        return l->limit > 0;
}

/* ---- pages ---- */

static int not_a_list(const struct listing *l, struct error *e) {
        error_set(e, EXIT_FAILED, "%s: the response from %s is not a JSON object: \"%.120s\"", l->subject,
                  l->kube->server, l->page.body);
        return -EBADMSG;
}

static int parse_envelope(struct listing *l, struct error *e) {
        CLEANUP(kube_reply_done) struct kube_reply text = { .body = malloc(l->page.size + 1) };
        struct kube_filter filter = kube_filter_begin("metadata");

        if (!text.body)
                return error_memory(e);
        text.size = kube_filter_feed(&filter, l->page.body, l->page.size, text.body, 0);
        json_decref(l->envelope);
        l->envelope = kube_reply_json(&text);
        return json_is_object(l->envelope) ? 0 : not_a_list(l, e);
}

static int read_page(struct listing *l, struct error *e) {
        int r;

        if (l->pages++ == PAGES_TO_GROW && l->limit * PAGE_SHRINK <= PAGE_ITEMS) {
                l->limit *= PAGE_SHRINK;
                l->pages = 0;
        }
        do
                r = request_page(l, e);
        while (shrink(l, r));
        return r < 0 ? r : parse_envelope(l, e);
}

static int deliver_item(const struct listing *l, size_t begin, size_t end, kube_object_fn fn, void *userdata,
                        struct error *e) {
        CLEANUP(jread_decref)
        json_t *item =
                kube_reply_json(&(struct kube_reply){ .body = l->page.body + begin, .size = end - begin });

        if (!item)
                return not_a_list(l, e);
        if (l->query->keep && !l->query->keep(item))
                return 0;
        return fn(userdata, item, false) < 0 ? error_memory(e) : 0;
}

/* The items are the only array among the members that request_page() keeps. */
static int deliver_items(const struct listing *l, kube_object_fn fn, void *userdata, struct error *e) {
        enum { ITEMS_DEPTH = 2 };
        struct kube_scanner at = { 0 };
        bool in_items = false;
        int r = 0;

        for (size_t i = 0, begin = 0; i < l->page.size && r == 0; i++) {
                const char c = l->page.body[i];
                const size_t before = at.depth;

                kube_scan(&at, c);
                if (before < ITEMS_DEPTH)
                        in_items = c == '[';
                else if (in_items && before == ITEMS_DEPTH)
                        begin = i;
                else if (in_items && at.depth == ITEMS_DEPTH)
                        r = deliver_item(l, begin, i + 1, fn, userdata, e);
        }
        return r;
}

/* ---- lists ---- */

static int read_pages(struct listing *l, kube_object_fn fn, void *userdata, struct error *e) {
        int r;

        json_decref(TAKE_PTR(l->envelope));
        do {
                if ((r = read_page(l, e)) < 0 || (r = deliver_items(l, fn, userdata, e)) < 0)
                        return r;
        } while (*json_text(metadata_of(l), "continue"));
        return 0;
}

int kube_query_each(struct kube *k, const struct kube_query *q, kube_object_fn fn, void *userdata,
                    char ret_version[KUBE_VERSION_SIZE], struct error *e) {
        CLEANUP(listing_done) struct listing l = listing_begin(k, q, PAGE_ITEMS);
        int r = read_pages(&l, fn, userdata, e);

        if (r == 0 && ret_version)
                snprintf(ret_version, KUBE_VERSION_SIZE, "%s", json_text(metadata_of(&l), "resourceVersion"));
        return r;
}

static int collect(void *userdata, const json_t *object, bool deleted) {
        (void)deleted;
        return json_array_append(userdata, (json_t *)object) < 0 ? -ENOMEM : 0;
}

/* Starts again if the continue token expires, which happens when etcd compacts its revision. */
int kube_query_list(struct kube *k, const struct kube_query *q, json_t **ret, struct error *e) {
        CLEANUP(listing_done) struct listing l = listing_begin(k, q, PAGE_ITEMS);
        CLEANUP(jread_decref) json_t *all = json_array();
        int r = all ? -ESTALE : error_memory(e);

        for (unsigned i = 0; i < LIST_TRIES && r == -ESTALE; i++) {
                json_array_clear(all);
                r = read_pages(&l, collect, all, e);
        }
        if (r == 0)
                *ret = TAKE_PTR(all);
        return r;
}

int kube_each(struct kube *k, const struct kube_ref *ref, kube_object_fn fn, void *userdata,
              char ret_version[KUBE_VERSION_SIZE], struct error *e) {
        return kube_query_each(k, &(struct kube_query){ .ref = *ref }, fn, userdata, ret_version, e);
}

int kube_list_cached(struct kube *k, const struct kube_ref *ref, const char *label, const char *value,
                     json_t **ret, struct error *e) {
        const struct kube_query q = { .ref = { ref->api_version, ref->kind, ref->namespace, NULL },
                                      .label = label,
                                      .value = value,
                                      .cached = true,
                                      .fields = WITHOUT_BULK };

        return kube_query_list(k, &q, ret, e);
}

int kube_list(struct kube *k, const struct kube_ref *ref, json_t **ret, struct error *e) {
        const struct kube_query q = { .ref = { ref->api_version, ref->kind, ref->namespace, NULL },
                                      .fields = WITHOUT_BULK };

        return kube_query_list(k, &q, ret, e);
}

static int count_item(void *userdata, const json_t *object, bool deleted) {
        (void)object, (void)deleted;
        ++*(size_t *)userdata;
        return 0;
}

int kube_count(struct kube *k, const struct kube_ref *ref, size_t *ret, struct error *e) {
        const struct kube_query q = { .ref = *ref, .fields = "" };
        CLEANUP(listing_done) struct listing l = listing_begin(k, &q, 1);
        int r = read_page(&l, e);
        const json_int_t remaining = json_int(metadata_of(&l), "remainingItemCount");

        if (r < 0)
                return r;
        if (remaining < 0 || (*json_text(metadata_of(&l), "continue") && remaining == 0))
                return error_file(e, -EBADMSG, NULL, "the API server did not count the objects of kind %s",
                                  ref->kind);
        *ret = (size_t)remaining;
        return deliver_items(&l, count_item, ret, e);
}

bool kube_is_mirror_pod(const json_t *pod) {
        return kube_string(pod, "metadata", "annotations", KUBE_MIRROR, NULL) != NULL;
}
