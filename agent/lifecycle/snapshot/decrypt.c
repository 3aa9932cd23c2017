#include "agent/lifecycle/snapshot/decrypt.h"
#include "agent/base/util/file.h"
#include "agent/state/keys/secrets.h"
#include "pki/at_rest.h"
#include "templates/manifest.h"
#include <errno.h>
#include <inttypes.h>

#define MARK "k8s:enc:"

static_assert((int)DECRYPT_KEY_NAME == (int)SECRETS_PROVIDER);

/* How closely an entry of `resources` names the Secrets. The API server uses only the closest entries. */
enum closeness { NOT_FOR_SECRETS, BY_ANY_GROUP, BY_CORE_GROUP, BY_NAME };

struct provider {
        char *prefix;            /* of the values that it reads; NULL: plain text */
        struct pki_at_rest *key; /* NULL: it cannot be tested */
        enum closeness closeness;
};
struct decrypt_keys {
        struct provider *v;
        size_t n;
        char secrets[SECRETS_PREFIX], problem[200];
        enum closeness closest;
};

static const char *const local_providers[] = {
        [PKI_AESCBC] = "aescbc",
        [PKI_AESGCM] = "aesgcm",
        [PKI_SECRETBOX] = "secretbox",
};

void decrypt_keys_free(struct decrypt_keys *k) {
        if (!k)
                return;
        for (size_t i = 0; i < k->n; i++) {
                free(k->v[i].prefix);
                pki_at_rest_free(k->v[i].key);
        }
        free(k->v);
        free(k);
}

/* ---- the configuration ---- */

/* Takes ownership of `key`. `kind` is NULL for plain text. */
static int append(struct decrypt_keys *k, enum closeness closeness, const char *kind, const char *version,
                  const char *name, struct pki_at_rest *key) {
        char *prefix = NULL;

        if (!ARRAY_RESIZE(k->v, k->n + 1) ||
            (kind && asprintf(&prefix, MARK "%s:%s:%s:", kind, version, name) < 0)) {
                pki_at_rest_free(key);
                return -ENOMEM;
        }
        k->v[k->n++] = (struct provider){ prefix, key, closeness };
        if (closeness > k->closest)
                k->closest = closeness;
        return 0;
}

static int add_key(struct decrypt_keys *k, enum closeness closeness, enum pki_at_rest_kind kind,
                   const struct ynode *node) {
        const char *name = ynode_text(node, "name");
        struct pki_at_rest *key = NULL;
        const int r = pki_at_rest_new(kind, ynode_text(node, "secret"), &key);

        if (r == -ENOMEM)
                return r;
        if (r != -EINVAL)
                return append(k, closeness, local_providers[kind], "v1", name, key);
        snprintf(k->problem, sizeof k->problem, "the secret of the %s key %.100s is not valid",
                 local_providers[kind], name);
        return 0;
}

static int add_provider(struct decrypt_keys *k, enum closeness closeness, const struct ynode *provider) {
        const struct ynode *kms = ynode_get(provider, "kms"), *key;
        const char *version = ynode_text(kms, "apiVersion");
        int r = 0;

        if (ynode_get(provider, KEY_IDENTITY))
                return append(k, closeness, NULL, NULL, NULL, NULL);
        if (kms)
                return append(k, closeness, "kms", *version ? version : "v1", ynode_text(kms, "name"), NULL);
        for (enum pki_at_rest_kind kind = 0; kind < ARRAY_SIZE(local_providers); kind++) {
                const struct ynode *keys = ynode_get(ynode_get(provider, local_providers[kind]), "keys");

                for (size_t i = 0; r == 0 && (key = ynode_item(keys, i)); i++)
                        r = add_key(k, closeness, kind, key);
        }
        return r;
}

static enum closeness closeness_of(const struct ynode *entry) {
        static const char *const patterns[] = { [BY_ANY_GROUP] = "*.*",
                                                [BY_CORE_GROUP] = "*.",
                                                [BY_NAME] = "secrets" };
        const struct ynode *resource;

        for (enum closeness c = BY_NAME; c > NOT_FOR_SECRETS; c--)
                for (size_t i = 0; (resource = ynode_item(ynode_get(entry, "resources"), i)); i++)
                        if (resource->value && !strcmp(resource->value, patterns[c]))
                                return c;
        return NOT_FOR_SECRETS;
}

static void wipe(struct ynode *n) {
        if (n->value)
                secret_wipe(n->value, strlen(n->value));
        for (size_t i = 0; i < n->n; i++)
                wipe(n->items[i]);
}

static void forget(struct ydocs *d) {
        for (size_t i = 0; i < d->n; i++)
                wipe(d->items[i]);
        ydocs_done(d);
}

int decrypt_keys_add(struct decrypt_keys *k, const char *text) {
        CLEANUP(forget) struct ydocs docs = { 0 };
        const struct ynode *entries = NULL, *entry, *provider;
        struct tmpl_error unused; /* it may quote a key */
        int r = tmpl_docs_parse(text, strlen(text), "", &docs, &unused);

        if (r == -ENOMEM)
                return r;
        if (r == 0 && docs.n > 0)
                entries = ynode_get(docs.items[0], "resources");
        if (!ynode_item(entries, 0))
                snprintf(k->problem, sizeof k->problem, "it is not a valid EncryptionConfiguration");
        for (size_t i = 0; (entry = ynode_item(entries, i)); i++)
                for (size_t p = 0; (provider = ynode_item(ynode_get(entry, "providers"), p)); p++)
                        if ((r = add_provider(k, closeness_of(entry), provider)) < 0)
                                return r;
        return 0;
}

int decrypt_keys_new(const char *text, const char *etcd_prefix, struct decrypt_keys **ret) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *k = calloc(1, sizeof *k);

        if (!k || (text && decrypt_keys_add(k, text) < 0))
                return -ENOMEM;
        secrets_prefix(etcd_prefix, k->secrets);
        *ret = TAKE_PTR(k);
        return 0;
}

const char *decrypt_keys_problem(const struct decrypt_keys *k) {
        return *k->problem ? k->problem : NULL;
}

/* ---- the values ---- */

/* The etcd key of most other resources does not show their API group, so any provider counts for them. */
static bool applies(const struct decrypt_keys *k, const struct provider *p, bool is_secret) {
        return !is_secret || (p->closeness == k->closest && k->closest != NOT_FOR_SECRETS);
}

static enum decrypt_result try_plain(const struct decrypt_keys *k, bool is_secret) {
        if (!is_secret || k->closest == NOT_FOR_SECRETS)
                return DECRYPT_READABLE;
        for (const struct provider *p = k->v; p < k->v + k->n; p++)
                if (!p->prefix && applies(k, p, is_secret))
                        return DECRYPT_READABLE;
        return DECRYPT_KEY_MISSING;
}

/* Like the API server, tries each key that has the right name. */
static enum decrypt_result try_encrypted(const struct decrypt_keys *k, bool is_secret, struct span name,
                                         struct span value) {
        enum decrypt_result result = DECRYPT_KEY_MISSING;

        for (size_t i = 0; i < k->n; i++) {
                const struct provider *p = &k->v[i];
                size_t skip;

                if (!p->prefix || !applies(k, p, is_secret) || !span_begins(value, p->prefix))
                        continue;
                if (!p->key)
                        return DECRYPT_UNTESTED;
                skip = strlen(p->prefix);
                if (pki_at_rest_opens(p->key, (struct pki_bytes){ name.data, name.size },
                                      (struct pki_bytes){ value.data + skip, value.size - skip }))
                        return DECRYPT_READABLE;
                result = DECRYPT_KEY_WRONG;
        }
        return result;
}

enum decrypt_result decrypt_try(const struct decrypt_keys *k, struct span name, struct span value,
                                char ret_key[DECRYPT_KEY_NAME]) {
        const struct span prefix = { (const uint8_t *)k->secrets, strlen(k->secrets) - strlen("secrets/") };
        const bool is_secret = span_begins(name, k->secrets);
        enum decrypt_result result;

        /* Other API servers may share the etcd. */
        if (name.size < prefix.size || memcmp(name.data, prefix.data, prefix.size) != 0)
                return DECRYPT_READABLE;
        result =
                span_begins(value, MARK) ? try_encrypted(k, is_secret, name, value) : try_plain(k, is_secret);
        if (result != DECRYPT_READABLE)
                secrets_provider(value.data, value.size, ret_key);
        return result;
}

/* ---- the report ---- */

void decrypt_report_add(struct decrypt_report *r, enum decrypt_result result, const char *key) {
        struct decrypt_finding *f = r->v;

        if (result == DECRYPT_READABLE)
                return;
        while (f < r->v + r->n && (f->result != result || strcmp(f->key, key) != 0))
                f++;
        if (f < r->v + r->n) {
                f->values++;
                return;
        }
        if (r->n < ARRAY_SIZE(r->v))
                r->n++;
        else if (!decrypt_failed(result) || decrypt_report_failure(r))
                return;
        f = &r->v[r->n - 1];
        *f = (struct decrypt_finding){ .result = result, .values = 1 };
        snprintf(f->key, sizeof f->key, "%s", key);
}

const struct decrypt_finding *decrypt_report_failure(const struct decrypt_report *r) {
        for (size_t i = 0; i < r->n; i++)
                if (decrypt_failed(r->v[i].result))
                        return &r->v[i];
        return NULL;
}

const char *decrypt_finding_text(const struct decrypt_finding *f, const char *holder,
                                 char out[DECRYPT_TEXT]) {
        const char *plural = f->values == 1 ? "" : "s";

        if (f->result == DECRYPT_UNTESTED)
                snprintf(out, DECRYPT_TEXT,
                         "the key %s is untested, because triarch cannot use it. A restore needs it for "
                         "%" PRIu64 " object%s",
                         f->key, f->values, plural);
        else if (!strcmp(f->key, KEY_IDENTITY))
                snprintf(out, DECRYPT_TEXT,
                         "the data has %" PRIu64 " unencrypted Secret%s, but %s lacks the provider identity",
                         f->values, plural, holder);
        else
                snprintf(out, DECRYPT_TEXT,
                         "the data is encrypted with the key %s (%" PRIu64 " object%s), but %s %s", f->key,
                         f->values, plural, holder,
                         f->result == DECRYPT_KEY_WRONG ? "has a different key with that name"
                                                        : "does not have that key");
        return out;
}
