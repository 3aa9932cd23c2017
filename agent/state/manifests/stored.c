#include "agent/state/manifests/stored.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <openssl/evp.h>
#include <time.h>

#define PREFIX    "triarch-manifests-"
#define LABEL     "triarch.dev/manifests"
#define STORED_AT "triarch.dev/stored-at"

enum { NAME = sizeof PREFIX + MANIFESTS_REF, RECENT_S = 3600 };

static struct kube_ref secret_of(const char *ref, char name[NAME]) {
        snprintf(name, NAME, PREFIX "%.32s", ref + strlen(CONFIG_MANIFESTS_STORED));
        return (struct kube_ref){ "v1", "Secret", "kube-system", name };
}

static int store(struct kube *k, const struct manifest_set *s, struct error *e) {
        CLEANUP(secret_freep) char *base64 = NULL;
        CLEANUP(jread_decref) json_t *secret = NULL;
        char name[NAME], now[24];

        if (!s || !*s->ref)
                return 0;
        if (!(base64 = malloc(2 * s->packed_size + 8)))
                return error_memory(e);
        EVP_EncodeBlock((uint8_t *)base64, s->packed, (int)s->packed_size);
        snprintf(now, sizeof now, "%lld", (long long)time(NULL));
        secret = json_pack("{s:s, s:s, s:s, s:{s:s, s:s, s:{s:s}, s:{s:s}}, s:{s:s}}", "apiVersion", "v1",
                           "kind", "Secret", "type", LABEL, "metadata", "namespace", "kube-system", "name",
                           secret_of(s->ref, name).name, "labels", LABEL, "set", "annotations", STORED_AT,
                           now, "data", "set", base64);
        return secret ? kube_server_apply(k, secret, true, NULL, e) : error_memory(e);
}

int manifests_store(struct kube *k, const struct manifests_given *given, struct error *e) {
        int r = store(k, given->bundle, e);

        return r < 0 ? r : store(k, given->own, e);
}

static int decode(const char *base64, const char *name, struct manifest_set *ret, struct error *e) {
        const size_t n = strlen(base64);
        uint8_t *packed = malloc(n + 1);
        int size, r;

        if (!packed)
                return error_memory(e);
        size = EVP_DecodeBlock(packed, (const uint8_t *)base64, (int)n); /* zlib ignores the padding */
        r = manifest_set_unpack(packed, size > 0 ? (size_t)size : 0, name, ret, e);
        secret_free_bytes(packed, n);
        return r;
}

static int load(struct kube *k, const char *ref, struct manifest_set *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *secret = NULL;
        char name[NAME];
        const struct kube_ref where = secret_of(ref, name);
        int r = kube_get(k, &where, &secret, e);

        if (r < 0 && r != -ENOENT)
                return r;
        if (r == 0 && decode(json_text(json_object_get(secret, "data"), "set"), name, ret, e) == 0 &&
            !strcmp(ret->ref, ref))
                return 0;
        return error_file(e, -ENOENT, NULL,
                          "the Secret kube-system/%s with the manifests is missing or was edited. Apply the "
                          "files or the bundle again with `triarch config apply`",
                          name);
}

int manifests_refs(const struct config *c, struct str_list *list, struct error *e) {
        int r = c->bundle.manifests && config_manifests_are_stored(c->bundle.manifests)
                        ? str_list_add(list, c->bundle.manifests)
                        : 0;

        for (size_t i = 0; r == 0 && i < c->manifests.n; i++)
                if (config_manifests_are_stored(c->manifests.items[i]))
                        r = str_list_add(list, c->manifests.items[i]);
        return r < 0 ? error_memory(e) : 0;
}

static const struct manifest_set *given_set(const struct manifests_given *given, const char *ref) {
        if (given && given->bundle && !strcmp(given->bundle->ref, ref))
                return given->bundle;
        return given && given->own && !strcmp(given->own->ref, ref) ? given->own : NULL;
}

int manifests_gather(struct kube *k, const struct config *c, const struct manifests_given *given,
                     struct manifest_set *ret, struct error *e) {
        CLEANUP(str_list_done) struct str_list refs = { 0 };
        int r = manifests_refs(c, &refs, e);

        *ret = (struct manifest_set){ 0 };
        for (size_t i = 0; r == 0 && i < refs.n; i++) {
                CLEANUP(manifest_set_done) struct manifest_set stored = { 0 };
                const struct manifest_set *set = given_set(given, refs.items[i]);

                if (set || (r = load(k, refs.items[i], &stored, e)) == 0)
                        r = manifest_set_merge(ret, set ? set : &stored, e);
        }
        return r;
}

int manifests_collect(struct kube *k, const struct str_list *used, struct error *e) {
        CLEANUP(jread_decref) json_t *secrets = NULL;
        int r = kube_list_cached(k, &(struct kube_ref){ "v1", "Secret", "kube-system", NULL }, LABEL, "set",
                                 &secrets, e);

        for (size_t i = 0; (r == 0 || r == -ENOENT) && i < json_array_size(secrets); i++) {
                const json_t *metadata = json_object_get(json_array_get(secrets, i), "metadata");
                const char *name = json_text(metadata, "name");
                char ref[MANIFESTS_REF];

                if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
                        continue;
                snprintf(ref, sizeof ref, CONFIG_MANIFESTS_STORED "%.32s", name + strlen(PREFIX));
                if (!str_list_has(used, ref) &&
                    time(NULL) - strtoll(json_text(json_object_get(metadata, "annotations"), STORED_AT), NULL,
                                         10) >
                            RECENT_S)
                        r = kube_delete(k, &(struct kube_ref){ "v1", "Secret", "kube-system", name }, e);
        }
        return r == -ENOENT ? 0 : r;
}
