#include "agent/state/keys/secrets.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include <errno.h>

#define ENCRYPTED "k8s:enc:"
#define OURS      "secretbox:v1:"

void secrets_provider(const uint8_t *value, size_t size, char out[SECRETS_PROVIDER]) {
        const size_t skip = strlen(ENCRYPTED), ours = strlen(OURS);
        struct key_id id;
        size_t n = 0;

        if (size < skip || memcmp(value, ENCRYPTED, skip) != 0) {
                snprintf(out, SECRETS_PROVIDER, KEY_IDENTITY);
                return;
        }
        for (unsigned colons = 0; skip + n < size && n < SECRETS_PROVIDER - 1; n++) {
                const uint8_t c = value[skip + n];

                if (c == ':' && ++colons == 3)
                        break;
                out[n] = (char)(c > ' ' && c <= '~' ? c : '?');
        }
        out[n] = '\0';
        if (!strncmp(out, OURS, ours) && key_id_parse(out + ours, n - ours, &id) && !key_id_is_identity(id))
                snprintf(out, SECRETS_PROVIDER, "%s", id.v);
        else if (key_id_parse(out, n, &id)) /* a damaged value must not pass for a valid one */
                snprintf(out, SECRETS_PROVIDER, "?");
}

/* The API server cleans its prefix like a path. */
void secrets_prefix(const char *etcd_prefix, char out[SECRETS_PREFIX]) {
        char raw[SECRETS_PREFIX];
        size_t n = 0;

        snprintf(raw, sizeof raw, "/%.400s/secrets/", etcd_prefix ? etcd_prefix : "registry");
        for (const char *s = raw; *s; s++)
                if (*s != '/' || n == 0 || out[n - 1] != '/')
                        out[n++] = *s;
        out[n] = '\0';
}

struct visitor {
        const char *prefix;
        secrets_fn fn;
        void *userdata;
};

static int on_value(void *userdata, const char *key, const uint8_t *value, size_t size) {
        const struct visitor *v = userdata;
        char provider[SECRETS_PROVIDER];

        if (strncmp(key, v->prefix, strlen(v->prefix)) != 0)
                return -EBADMSG;
        secrets_provider(value, size, provider);
        return v->fn(v->userdata, key + strlen(v->prefix), provider);
}

int secrets_check_empty(const struct secrets_store *store, struct kube *k, struct error *e) {
        size_t n;
        int r = kube_count(k, &(struct kube_ref){ .api_version = "v1", .kind = "Secret" }, &n, e);

        if (r < 0 || n == 0 || (r = etcd_any(store->etcd, store->prefix, e)) != 0) /* one was just created */
                return r < 0 ? r : 0;
        return error_file(e, -ENODATA, NULL,
                          "the API server has %zu Secret%s, but etcd has none below %.200s. Check the API "
                          "server's --etcd-prefix, --etcd-servers and --etcd-servers-overrides",
                          n, n == 1 ? "" : "s", store->prefix);
}

int secrets_each(const struct secrets_store *store, secrets_fn fn, void *userdata, struct error *e) {
        struct visitor v = { store->prefix, fn, userdata };
        struct etcd_scan scan = { 0 };
        int r = 0;

        while (r == 0 && !scan.end)
                r = etcd_scan_page(store->etcd, store->prefix, &scan, on_value, &v, e);
        return r;
}

/* ---- rewriting ---- */

struct stale {
        struct key_id active;
        char v[ETCD_SCAN_PAGE][SECRETS_NAME];
        size_t n;
};

static int collect(void *userdata, const char *name, const char *provider) {
        struct stale *s = userdata;

        if (strcmp(provider, s->active.v) != 0)
                snprintf(s->v[s->n++], sizeof *s->v, "%s", name);
        return 0;
}

/* An empty patch makes the API server store a Secret again if it is not under the active provider, even an
 * immutable one. It cannot conflict with another writer. */
static int rewrite(struct kube *k, const char *name, struct error *e) {
        CLEANUP(jread_decref) json_t *nothing = json_object();
        const char *slash = strchr(name, '/');
        char namespace[SECRETS_NAME];
        struct error why;
        int r;

        snprintf(namespace, sizeof namespace, "%.*s", (int)strcspn(name, "/"), name);
        r = kube_patch(k, &(struct kube_ref){ "v1", "Secret", namespace, slash ? slash + 1 : name },
                       KUBE_PATCH_MERGE, nothing, NULL, &why);
        if (r == 0 || r == -ENOENT || r == -EBUSY) /* the next scan decides about those */
                return r == 0;
        return error_file(e, r, NULL, "failed to rewrite the Secret %s: %.600s", name, why.message);
}

static int end_scan(struct secrets_rewrite *w, struct error *e) {
        const bool stuck = w->stale_before > 0 && w->stale >= w->stale_before;

        w->clean = w->stale == 0;
        if (w->clean)
                return 0;
        w->stale_before = w->stale;
        w->stale = 0;
        w->scan = (struct etcd_scan){ 0 };
        return !stuck ? 0
                      : error_set(e, EXIT_FAILED,
                                  "the API server does not rewrite the Secret %s. Check that its namespace "
                                  "exists, or delete the Secret",
                                  w->example);
}

int secrets_rewrite_page(const struct secrets_store *store, struct kube *k, struct key_id active,
                         struct secrets_rewrite *w, struct error *e) {
        CLEANUP(freep) struct stale *stale = calloc(1, sizeof *stale);
        struct visitor v = { store->prefix, collect, stale };
        struct etcd_scan scan = w->scan;
        int r;

        if (!stale)
                return error_memory(e);
        stale->active = active;
        r = etcd_scan_page(store->etcd, store->prefix, &scan, on_value, &v, e);
        for (size_t i = 0; i < stale->n && r >= 0; i++) {
                memcpy(w->example, stale->v[i], sizeof w->example);
                if ((r = rewrite(k, stale->v[i], e)) > 0)
                        w->rewritten++;
        }
        if (r < 0 || (scan.end && scan.seen == 0 && (r = secrets_check_empty(store, k, e)) < 0))
                return r;
        w->scan = scan;
        w->stale += stale->n;
        return scan.end ? end_scan(w, e) : 0;
}
