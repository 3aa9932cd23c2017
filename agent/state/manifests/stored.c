#include "agent/state/manifests/stored.h"
#include "agent/base/clients/kube_any.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/object.h"
#include <errno.h>
#include <time.h>

#define PREFIX    "triarch-manifests-"
#define LABEL     "triarch.dev/manifests"
#define STORED_AT "triarch.dev/stored-at"
#define PARTS     "triarch.dev/parts"

enum { NAME = MANIFESTS_SECRET_NAME, RECENT_S = 3600 };
enum { PART = 1000 * 1024 };

/* Every release's manifests_collect() reads 32 digits of a name, so it keeps or deletes the parts together.
 */
struct kube_ref manifests_secret_of(const char *ref, size_t part, char name[NAME]) {
        snprintf(name, NAME, PREFIX "%.32s", ref + strlen(CONFIG_MANIFESTS_STORED));
        if (part > 0)
                text_append(name, NAME, "-%zu", part);
        return (struct kube_ref){ "v1", "Secret", "kube-system", name };
}

static size_t parts_of(size_t size) {
        return (size + PART - 1) / PART;
}

static int store_part(struct kube *k, const struct manifest_set *s, size_t part, struct error *e) {
        const size_t rest = s->packed_size - part * PART, size = rest < PART ? rest : PART;
        CLEANUP(secret_freep) char *base64 = malloc(BASE64_LENGTH(size) + 1);
        CLEANUP(jread_decref) json_t *secret = NULL;
        char name[NAME], now[24], parts[24];
        unsigned tries = 0;
        int r;

        if (!base64)
                return error_memory(e);
        base64_encode(s->packed + part * PART, size, base64);
        snprintf(now, sizeof now, "%lld", (long long)time(NULL));
        snprintf(parts, sizeof parts, "%zu", parts_of(s->packed_size));
        secret = json_pack("{s:s, s:s, s:s, s:{s:s, s:s, s:{s:s}, s:{s:s, s:s}}, s:{s:s}}", "apiVersion",
                           "v1", "kind", "Secret", "type", LABEL, "metadata", "namespace", "kube-system",
                           "name", manifests_secret_of(s->ref, part, name).name, "labels", LABEL, "set",
                           "annotations", STORED_AT, now, PARTS, parts, "data", "set", base64);
        if (!secret)
                return error_memory(e);
        do
                r = kube_server_apply(k, secret, true, NULL, e);
        while (r < 0 && admission_retry(k, ADMISSION_RECORDS, e, &tries));
        return r;
}

static int store(struct kube *k, const struct manifest_set *s, struct error *e) {
        int r = 0;

        if (!s || !*s->ref)
                return 0;
        for (size_t part = 0; r == 0 && part < parts_of(s->packed_size); part++)
                r = store_part(k, s, part, e);
        return r;
}

int manifests_store(struct kube *k, const struct manifests_given *given, struct error *e) {
        int r = store(k, given->bundle, e);

        return r < 0 ? r : store(k, given->own, e);
}

struct packed {
        uint8_t *data; /* has room for MANIFESTS_PACKED bytes, and for the padding of base64 */
        size_t size, parts;
        char name[NAME]; /* of the last Secret that was read */
};

static void packed_done(struct packed *p) {
        secret_free_bytes(p->data, p->size);
}

static int load_part(struct kube *k, const char *ref, size_t part, struct packed *p, struct error *e) {
        const struct kube_ref where = manifests_secret_of(ref, part, p->name);
        CLEANUP(jread_decref) json_t *secret = NULL;
        int r = kube_get(k, &where, &secret, e), size;
        const char *base64 = json_text(json_object_get(secret, "data"), "set");

        if (r < 0)
                return r;
        size = base64_decode(base64, strlen(base64), p->data + p->size, MANIFESTS_PACKED + 2 - p->size);
        if (size <= 0)
                return -ENOENT;
        p->size += (size_t)size;
        if (part == 0)
                p->parts = strtoul(manifest_annotation(secret, PARTS), NULL, 10);
        return 0;
}

static int report_missing(const char *name, struct error *e) {
        return error_file(e, -ENOENT, NULL,
                          "the Secret kube-system/%s with the manifests is missing or was edited. Apply the "
                          "files or the bundle again with `triarch config apply`",
                          name);
}

static int load(struct kube *k, const char *ref, struct manifest_set *ret, struct error *e) {
        CLEANUP(packed_done) struct packed p = { .data = malloc(MANIFESTS_PACKED + 2), .parts = 1 };
        int r = 0;

        if (!p.data)
                return error_memory(e);
        for (size_t part = 0; r == 0 && part < p.parts; part++)
                r = load_part(k, ref, part, &p, e);
        if (r < 0 && r != -ENOENT)
                return r;
        if (r == 0)
                r = manifest_set_unpack(p.data, p.size, p.name, ret, e);
        if (r == 0 && !strcmp(ret->ref, ref))
                return 0;
        return report_missing(p.name, e);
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

int manifests_load(struct kube *k, const char *refs, const struct manifests_given *given,
                   struct manifest_set *ret, struct error *e) {
        int r;

        *ret = (struct manifest_set){ 0 };
        for (const char *at = refs ? refs : ""; (at = strstr(at, CONFIG_MANIFESTS_STORED)); at++) {
                CLEANUP(manifest_set_done) struct manifest_set stored = { 0 };
                const struct manifest_set *set;
                char ref[MANIFESTS_REF];

                snprintf(ref, sizeof ref, "%.*s", MANIFESTS_REF - 1, at);
                set = given_set(given, ref);
                if (!set) {
                        if ((r = load(k, ref, &stored, e)) < 0)
                                return r;
                        set = &stored;
                }
                if ((r = manifest_set_merge(ret, set, e)) < 0)
                        return r;
        }
        return 0;
}

/* Gets only the metadata. */
static int list_secrets(struct kube *k, json_t **ret, struct error *e) {
        CLEANUP(kube_any_done) struct kube_any api = { .kube = k };

        return kube_any_list_metadata(&api, &(struct kube_ref){ "v1", "Secret", "kube-system", NULL }, LABEL,
                                      ret, e);
}

static int check_parts(const json_t *secrets, const char *ref, struct error *e) {
        for (size_t part = 0, parts = 1; part < parts; part++) {
                const json_t *found = NULL;
                char name[NAME];

                manifests_secret_of(ref, part, name);
                for (size_t i = 0; !found && i < json_array_size(secrets); i++)
                        if (!strcmp(manifest_metadata(json_array_get(secrets, i), "name"), name))
                                found = json_array_get(secrets, i);
                if (!found)
                        return report_missing(name, e);
                if (part == 0)
                        parts = strtoul(manifest_annotation(found, PARTS), NULL, 10);
        }
        return 0;
}

int manifests_check_stored(struct kube *k, const struct config *c, struct error *e) {
        CLEANUP(str_list_done) struct str_list refs = { 0 };
        CLEANUP(jread_decref) json_t *secrets = NULL;
        int r = manifests_refs(c, &refs, e);

        if (r < 0 || refs.n == 0)
                return r;
        r = list_secrets(k, &secrets, e);
        for (size_t i = 0; r == 0 && i < refs.n; i++)
                r = check_parts(secrets, refs.items[i], e);
        return r;
}

static bool is_recent(const json_t *secret) {
        return time(NULL) - strtoll(manifest_annotation(secret, STORED_AT), NULL, 10) <= RECENT_S;
}

int manifests_collect(struct kube *k, const struct str_list *used, struct error *e) {
        CLEANUP(jread_decref) json_t *secrets = NULL;
        int r = list_secrets(k, &secrets, e);

        for (size_t i = 0; (r == 0 || r == -ENOENT) && i < json_array_size(secrets); i++) {
                const json_t *secret = json_array_get(secrets, i);
                const char *name = manifest_metadata(secret, "name");
                char ref[MANIFESTS_REF];

                if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
                        continue;
                snprintf(ref, sizeof ref, CONFIG_MANIFESTS_STORED "%.32s", name + strlen(PREFIX));
                if (!str_list_has(used, ref) && !is_recent(secret))
                        r = kube_delete(k, &(struct kube_ref){ "v1", "Secret", "kube-system", name }, e);
        }
        return r == -ENOENT ? 0 : r;
}
