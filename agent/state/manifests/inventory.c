#include "agent/state/manifests/inventory.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/object.h"
#include "agent/state/manifests/stored.h"
#include <errno.h>

#define KEY "inventory.json"

enum { REASONS_MAX = 50 }; /* keeps the record below the size limit of a ConfigMap */
enum { FORMAT_MAX = 2 };

const struct kube_ref inventory_ref = { "v1", "ConfigMap", "kube-system", "triarch-manifests" };
static const char *const words[INVENTORY_STATES] = { "pending", "applied", "failed", "kept" };

const char *inventory_state_word(enum inventory_state s) {
        return words[s];
}

static void ref_done(struct kube_ref *ref) {
        free((char *)ref->api_version);
        free((char *)ref->kind);
        free((char *)ref->namespace);
        free((char *)ref->name);
}

void inventory_remove(struct inventory *x, size_t i) {
        ref_done(&x->v[i].ref);
        free(x->v[i].why);
        free(x->v[i].note);
        memmove(x->v + i, x->v + i + 1, (--x->n - i) * sizeof *x->v);
}

void inventory_done(struct inventory *x) {
        while (x->n > 0)
                inventory_remove(x, x->n - 1);
        free(x->v);
        free(x->sets);
        free(x->basis);
        *x = (struct inventory){ 0 };
}

struct inventory_item *inventory_find_object(const struct inventory *x, const struct kube_ref *ref) {
        for (size_t i = 0; i < x->n; i++)
                if (manifest_ref_same(&x->v[i].ref, ref))
                        return &x->v[i];
        return NULL;
}

struct inventory_item *inventory_put(struct inventory *x, const struct kube_ref *ref) {
        struct kube_ref copy = { strdup(ref->api_version), strdup(ref->kind),
                                 strdup(ref->namespace ? ref->namespace : ""), strdup(ref->name) };
        const struct inventory_item *known = inventory_find_object(x, ref);
        const size_t i = known ? (size_t)(known - x->v) : x->n;

        if (!copy.api_version || !copy.kind || !copy.namespace || !copy.name ||
            (i == x->n && !ARRAY_RESIZE(x->v, x->n + 1))) {
                ref_done(&copy);
                return NULL;
        }
        if (i == x->n)
                x->v[x->n++] = (struct inventory_item){ 0 };
        ref_done(&x->v[i].ref);
        x->v[i].ref = copy;
        return &x->v[i];
}

size_t inventory_count(const struct inventory *x, enum inventory_state state) {
        size_t n = 0;

        for (size_t i = 0; i < x->n; i++)
                n += x->v[i].state == state;
        return n;
}

char *inventory_sets(const struct config *c) {
        CLEANUP(str_list_done) struct str_list refs = { 0 };
        char *text = manifests_refs(c, &refs, NULL) == 0 ? calloc(refs.n + 1, MANIFESTS_REF) : NULL;

        for (size_t i = 0; text && i < refs.n; i++)
                snprintf(text + strlen(text), MANIFESTS_REF + 1, "%s%s", i ? " " : "", refs.items[i]);
        return text;
}

bool inventory_is_complete(const struct inventory *x, const struct config *c) {
        CLEANUP(freep) char *sets = inventory_sets(c);

        return sets && !strcmp(sets, x->sets ? x->sets : "") && !*x->problem && !*x->holder &&
               !inventory_count(x, INVENTORY_PENDING) && !inventory_count(x, INVENTORY_FAILED);
}

static int read_item(struct inventory *x, const json_t *o) {
        struct inventory_item *item =
                inventory_put(x, &(struct kube_ref){ json_text(o, "apiVersion"), json_text(o, "kind"),
                                                     json_text(o, "namespace"), json_text(o, "name") });

        if (!item)
                return -ENOMEM;
        for (enum inventory_state s = 0; s < INVENTORY_STATES; s++)
                if (!strcmp(json_text(o, "state"), words[s]))
                        item->state = s;
        free(item->why);
        item->why = *json_text(o, "why") ? strdup(json_text(o, "why")) : NULL;
        free(item->note);
        item->note = *json_text(o, "note") ? strdup(json_text(o, "note")) : NULL;
        return 0;
}

static void note_version(struct inventory *x, const json_t *map) {
        snprintf(x->version, sizeof x->version, "%s", manifest_metadata(map, "resourceVersion"));
}

/* A record that was edited into nonsense counts as empty, which prunes nothing. */
int inventory_load(struct kube *k, struct inventory *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *map = NULL, *o = NULL;
        int r = kube_get(k, &inventory_ref, &map, e);
        const char *text = json_text(json_object_get(map, "data"), KEY);

        *ret = (struct inventory){ 0 };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        o = jread_parse(text, strlen(text));
        if (json_int(o, "format") > FORMAT_MAX)
                return error_file(
                        e, -EPROTO, NULL,
                        "a newer release wrote the record of the manifests. Upgrade triarch on this master");
        note_version(ret, map);
        snprintf(ret->problem, sizeof ret->problem, "%s", json_text(o, "problem"));
        snprintf(ret->holder, sizeof ret->holder, "%s", json_text(o, "holder"));
        ret->held_s = json_int(o, "heldAt");
        ret->sets = strdup(json_text(o, "sets"));
        ret->basis =
                strdup(json_text(o, *ret->problem ? "basis" : "sets")); /* older releases write no basis */
        for (size_t i = 0; r == 0 && i < json_array_size(json_object_get(o, "objects")); i++)
                r = read_item(ret, json_array_get(json_object_get(o, "objects"), i));
        return r < 0 || !ret->sets || !ret->basis ? error_memory(e) : 0;
}

json_t *inventory_json(const struct inventory *x) {
        CLEANUP(jread_decref) json_t *list = json_array();
        size_t reasons = 0, notes = 0;

        for (const struct inventory_item *i = x->v; i && i < x->v + x->n; i++)
                if (json_array_append_new(
                            list, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s*, s:s*}", "apiVersion",
                                            i->ref.api_version, "kind", i->ref.kind, "namespace",
                                            i->ref.namespace, "name", i->ref.name, "state", words[i->state],
                                            "why", i->why && ++reasons <= REASONS_MAX ? i->why : NULL, "note",
                                            i->note && ++notes <= REASONS_MAX ? i->note : NULL)) < 0)
                        return NULL;
        return TAKE_PTR(list);
}

int inventory_store(struct kube *k, struct inventory *x, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL, *map = NULL, *stored = NULL;
        CLEANUP(freep) char *text = NULL;
        unsigned tries = 0;
        int r;

        clean_blank(x->problem);
        o = json_pack("{s:i, s:s*, s:s, s:s, s:I, s:s, s:o}", "format", 1, "basis", x->basis, "sets",
                      x->sets ? x->sets : "", "holder", x->holder, "heldAt", (json_int_t)x->held_s, "problem",
                      x->problem, "objects", inventory_json(x));
        if (!(text = json_dumps(o, JSON_COMPACT)))
                return error_memory(e);
        map = json_pack("{s:s, s:s, s:{s:s, s:s, s:s*}, s:{s:s}}", "apiVersion", inventory_ref.api_version,
                        "kind", inventory_ref.kind, "metadata", "namespace", inventory_ref.namespace, "name",
                        inventory_ref.name, "resourceVersion", *x->version ? x->version : NULL, "data", KEY,
                        text);
        if (!map)
                return error_memory(e);
        do
                r = *x->version ? kube_patch(k, &inventory_ref, KUBE_PATCH_MERGE, map, &stored, e)
                                : kube_create(k, map, &stored, e);
        while (r < 0 && admission_retry(k, ADMISSION_RECORDS, e, &tries));
        if (r == 0)
                note_version(x, stored);
        return r == -EEXIST ? -EBUSY : r;
}
