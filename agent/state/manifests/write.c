#include "agent/state/manifests/write.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/object.h"
#include "agent/state/manifests/set.h"
#include "pki/base64.h"
#include <errno.h>

#define HIDDEN                                                                                               \
        "may quote a value, so it is not shown. Run `kubectl apply --server-side --dry-run=server -f FILE` " \
        "to see it"

enum { CONFLICTS_MAX = 5, DELETED_S = 10, POLL_MS = 250 };

struct write {
        struct kube_any *api;
        const struct manifest *m;
        bool dry_run, undo;
        struct pruner *pruner;
        struct write_result *result;
};

/* ---- field ownership ----
 *
 * The edits of metadata.managedFields that make a field leave an object when it leaves the files. Server-side
 * apply removes a field only if no other manager owns it, and the tool that first installed the object owns
 * all of them. Fields that the files never had keep their owners, so a partial manifest removes nothing else.
 * Pure.
 *
 * A field set (FieldsV1 of meta/v1) is a tree with the keys "f:NAME" for a field, "k:{KEYS}" and "v:VALUE"
 * for a list item, and "." for the node itself. */

/* A manifest may omit a key that has a default, such as a port's protocol. */
static bool has_keys(const json_t *item, json_t *keys) {
        const char *name;
        json_t *value;

        json_object_foreach(keys, name, value) {
                if (json_object_get(item, name) && !json_equal(json_object_get(item, name), value))
                        return false;
        }
        return true;
}

/* Returns the part of `value` that a key of a field set names, or NULL. */
static const json_t *child_of(const json_t *value, const char *key) {
        CLEANUP(jread_decref) json_t *wanted = NULL;
        const json_t *item;
        size_t i;

        if (*key == 'f')
                return json_object_get(value, key + 2);
        wanted = json_loads(key + 2, JSON_DECODE_ANY, NULL);
        json_array_foreach(value, i, item) {
                if (*key == 'v' ? json_equal(item, wanted) : has_keys(item, wanted))
                        return item;
        }
        return NULL;
}

/* Tests whether a node has independent entries. The rest of any other node is mostly defaults, such as the
 * periods of a probe, which are invalid on their own. A field set does not tell maps from structures. */
static bool is_collection(const char *key, json_t *fields) {
        static const char *const maps[] = {
                "f:metadata",    "f:spec",   "f:template",   "f:labels",
                "f:annotations", "f:data",   "f:binaryData", "f:nodeSelector",
                "f:resources",   "f:limits", "f:requests",   "f:securityContext"
        };
        const char *first = json_object_iter_key(json_object_iter(fields));

        for (size_t i = 0; i < ARRAY_SIZE(maps); i++)
                if (!strcmp(key, maps[i]))
                        return true;
        return first && (*first == 'k' || *first == 'v');
}

static bool has_children(const json_t *fields) {
        return json_object_size(fields) > (json_object_get(fields, ".") ? 1U : 0U);
}

/* Removes from `theirs` what `ours` also has and `next` lacks. Returns true if there was any. */
static bool release_fields(json_t *theirs, json_t *ours, const json_t *next) {
        bool released = false;
        const char *key;
        json_t *own;

        json_object_foreach(ours, key, own) {
                json_t *other = json_object_get(theirs, key);
                const json_t *value;
                bool shared;

                if (!other || strlen(key) < 2)
                        continue;
                value = child_of(next, key);
                shared = has_children(other) ? release_fields(other, own, value) : !value;
                if (shared && (!has_children(other) || (!value && !is_collection(key, own))))
                        json_object_del(theirs, key);
                released |= shared;
        }
        return released;
}

/* Any other manager that applies a field shares it on purpose, for example to hand replicas to an autoscaler.
 */
static bool is_installer(const json_t *entry) {
        const char *manager = json_text(entry, "manager");

        return !*json_text(entry, "subresource") && (!strcmp(json_text(entry, "operation"), "Update") ||
                                                     !strcmp(manager, "kubectl") || !strcmp(manager, "helm"));
}

/* Earlier releases applied a Secret's stringData, which left the keys of its data without an owner. */
static bool own_string_data(json_t *ours) {
        json_t *keys = json_object_get(ours, "f:stringData");

        if (!keys)
                return false;
        json_object_update(keys, json_object_get(ours, "f:data"));
        json_object_set(ours, "f:data", keys);
        json_object_del(ours, "f:stringData");
        return true;
}

/* Edits the managed fields of `live` for an apply of `next`, whose stringData is converted to data. Returns
 * true if they have changed, and must be written first. */
static bool prepare_owners(json_t *live, const json_t *next) {
        const json_t *entries = json_at(live, "metadata", "managedFields"), *entry;
        json_t *ours = json_object_get(json_find(entries, "manager", MANIFESTS_MANAGER), "fieldsV1");
        bool changed = false;
        size_t i;

        if (!strcmp(json_text(live, "kind"), "Secret") && !strcmp(json_text(live, "apiVersion"), "v1"))
                changed = own_string_data(ours);
        json_array_foreach(entries, i, entry) {
                json_t *theirs = json_object_get(entry, "fieldsV1");

                if (theirs != ours && is_installer(entry))
                        changed |= release_fields(theirs, ours, next);
        }
        return changed;
}

/* ---- the request ---- */

/* Sets parent[map][key]. A map of the wrong type stays, for the API server to reject. */
static int put_entry(json_t *parent, const char *map, const char *key, const char *value) {
        json_t *entries = json_object_get(parent, map);

        if (!entries || json_is_null(entries))
                return json_object_set_new(parent, map, json_pack("{s:s}", key, value));
        return json_is_object(entries) ? json_object_set_new(entries, key, json_string(value)) : 0;
}

/* The API server does not store stringData, so it would never remove a key that has left it. */
static int convert_string_data(json_t *secret) {
        json_t *strings = json_object_get(secret, "stringData"), *value;
        const char *key;

        if (!json_is_object(strings) && !json_is_null(strings))
                return 0;
        json_object_foreach(strings, key, value) {
                CLEANUP(secret_freep) char *base64 = pki_base64_encode(json_text(strings, key));

                if (strlen(json_text(strings, key)) != json_string_length(value) ||
                    (!json_is_string(value) && !json_is_null(value)))
                        return 0;
                if (!base64 || put_entry(secret, "data", key, base64) < 0)
                        return -ENOMEM;
        }
        return json_object_del(secret, "stringData");
}

/* The mark is part of the request that creates the object, so no interruption separates the two. */
static json_t *request_of(const struct manifest *m, bool ours) {
        CLEANUP(jread_decref) json_t *copy = json_deep_copy(m->object);

        json_object_del(json_at(copy, "metadata", "annotations"), MANIFESTS_CREATED);
        if (ours &&
            put_entry(json_object_get(copy, "metadata"), "annotations", MANIFESTS_CREATED, "true") < 0)
                return NULL;
        if (manifest_ref_is(&m->ref, "", "Secret") && convert_string_data(copy) < 0)
                return NULL;
        return TAKE_PTR(copy);
}

static int create(const struct write *w, struct error *e) {
        CLEANUP(jread_decref) json_t *object = request_of(w->m, true);

        return kube_any_apply(w->api, object, w->dry_run, NULL, &w->result->remarks, e);
}

static int write_owners(const struct write *w, const json_t *live, struct error *e) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:s, s:O}}", "metadata", "resourceVersion",
                                  manifest_metadata(live, "resourceVersion"), "managedFields",
                                  json_at(live, "metadata", "managedFields"));

        w->result->inexact = w->dry_run;
        return w->dry_run ? 0 : kube_any_patch(w->api, &w->m->ref, patch, false, e);
}

/* `kubectl scale --replicas 0` leaves the field without an owner, so the API server reports no conflict. */
static void note_restart(const json_t *live, const json_t *after, struct kube_remarks *remarks) {
        const json_t *replicas = json_at(live, "spec", "replicas"), *entry;
        size_t i;

        if (!replicas || json_integer_value(replicas) != 0 ||
            json_equal(replicas, json_at(after, "spec", "replicas")))
                return;
        json_array_foreach(json_at(live, "metadata", "managedFields"), i, entry) {
                if (json_at(json_object_get(entry, "fieldsV1"), "f:spec", "f:replicas"))
                        return;
        }
        text_append(remarks->conflicts, sizeof remarks->conflicts, "%s.spec.replicas (scaled to 0)",
                    *remarks->conflicts ? ", " : "");
}

static int update(const struct write *w, json_t *live, struct error *e) {
        CLEANUP(jread_decref) json_t *object = request_of(w->m, manifest_is_ours(live)), *after = NULL;
        int r;

        if (!object)
                return error_memory(e);
        /* First, because the apply removes a field only if no other manager owns it. */
        if (prepare_owners(live, object)) {
                if ((r = write_owners(w, live, e)) < 0)
                        return r;
        }
        if ((r = kube_any_apply(w->api, object, w->dry_run, &after, &w->result->remarks, e)) < 0)
                return r;
        if (strcmp(manifest_metadata(live, "resourceVersion"), manifest_metadata(after, "resourceVersion")) !=
            0)
                w->result->outcome = WRITE_UPDATED;
        note_restart(live, after, &w->result->remarks);
        return 0;
}

/* ---- Helm's hooks ---- */

static bool is_hook(const struct manifest *m) {
        return *manifest_annotation(m->object, "helm.sh/hook") &&
               (manifest_ref_is(&m->ref, "batch", "Job") || manifest_ref_is(&m->ref, "", "Pod"));
}

/* A hook for the installation may fill a database, so it runs again only if its author expects that. */
static bool may_run_again(const json_t *hook) {
        return strstr(manifest_annotation(hook, "helm.sh/hook"), "upgrade") ||
               strstr(manifest_annotation(hook, "helm.sh/hook-delete-policy"), "before-hook-creation");
}

/* Like `helm rollback`, an undo does not run the older version's hooks against the newer version's data. */
static bool is_omitted(const struct write *w) {
        return w->undo && is_hook(w->m) &&
               !strstr(manifest_annotation(w->m->object, "helm.sh/hook"), "rollback");
}

static int create_unless_omitted(const struct write *w, struct error *e) {
        if (!is_omitted(w))
                return create(w, e);
        w->result->outcome = WRITE_OMITTED;
        return 0;
}

static bool may_replace(const struct manifest *m, const json_t *live) {
        return is_hook(m) && (manifest_is_ours(live) || *manifest_annotation(live, "helm.sh/hook"));
}

/* Checks the object under an unused name, so that an invalid one does not cost its predecessor. */
static int check_as_new(const struct write *w, struct error *e) {
        CLEANUP(jread_decref) json_t *object = request_of(w->m, true);
        struct error why;
        int r;

        if (put_entry(object, "metadata", "name", "triarch-dry-run") < 0)
                return error_memory(e);
        r = kube_any_apply(w->api, object, true, NULL, &w->result->remarks, &why);
        if (r < 0)
                return error_file(e, r, NULL, "%s %s: the dry run of this hook's replacement failed: %s",
                                  w->m->ref.kind, w->m->ref.name, why.message);
        return 0;
}

static int still_deleting(const struct manifest *m, struct error *e) {
        return error_file(e, -EAGAIN, NULL, "%s %s is still being deleted", m->ref.kind, m->ref.name);
}

static int replace(const struct write *w, const json_t *live, struct error *e) {
        const struct waiting deleted = wait_begin(DELETED_S * UINT64_C(1000000), POLL_MS);
        int r = check_as_new(w, e);

        if (r < 0)
                return r;
        if (!may_run_again(w->m->object)) {
                w->result->outcome = WRITE_SKIPPED;
                return 0;
        }
        if ((r = prune_decide(w->pruner, &w->m->ref, live, &w->result->kept, e)) < 0)
                return r;
        if (prune_is_kept(&w->result->kept)) {
                w->result->outcome = WRITE_KEPT;
                return 0;
        }
        w->result->outcome = is_omitted(w) ? WRITE_OMITTED : WRITE_REPLACED;
        if (w->dry_run)
                return 0;
        /* Also in an undo, so that the newer hook runs again with its version. */
        r = kube_any_delete(w->api, &w->m->ref, manifest_metadata(live, "uid"), e);
        while (r == 0 && wait_more(&deleted))
                r = kube_any_get(w->api, &w->m->ref, NULL, e);
        if (r == -ENOENT)
                return create_unless_omitted(w, e);
        return r < 0 ? r : still_deleting(w->m, e);
}

/* ---- Secrets in messages ---- */

/* The API server and its webhooks quote the values that they reject, so only known phrases are shown. */
static void hide_reason(const struct manifest *m, struct error *e) {
        static const struct {
                const char *text;
                char quote; /* ends the name that follows the text, or 0 */
        } phrases[] = {
                { "admission webhook \"", '"' },
                { "failed calling webhook \"", '"' },
                { "ValidatingAdmissionPolicy '", '\'' },
                { "field is immutable", 0 },
                { "illegal base64 data", 0 },
                { "expected string", 0 },
                { "field not declared in schema", 0 },
                { "Required value", 0 },
                { "Too long", 0 },
        };
        char subject[KUBE_SUBJECT_SIZE], reason[KUBE_SUBJECT_SIZE] = "";

        for (size_t i = 0; i < ARRAY_SIZE(phrases) && !*reason; i++) {
                const char *at = strstr(e->message, phrases[i].text), *end;

                if (!at)
                        continue;
                end = at + strlen(phrases[i].text);
                if (phrases[i].quote && strchr(end, phrases[i].quote))
                        end = strchr(end, phrases[i].quote) + 1;
                text_append(reason, sizeof reason, " (%.*s)", (int)(end - at), at);
        }
        kube_subject(&m->ref, subject);
        error_set(e, EXIT_FAILED, "%s: the API server rejected the Secret%s. The full reason " HIDDEN,
                  subject, reason);
}

static void hide_values(const struct write *w, int r, struct error *e) {
        struct kube_remarks *remarks = &w->result->remarks;

        if (*remarks->warnings)
                snprintf(remarks->warnings, sizeof remarks->warnings, "the API server's warning " HIDDEN);
        if (r == -EINVAL || (r < 0 && admission_has_blocked(e)))
                hide_reason(w->m, e);
}

/* ---- the write ---- */

static int attempt(const struct write *w, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL;
        int r = kube_any_get(w->api, &w->m->ref, &live, e);

        *w->result = (struct write_result){ .outcome = live ? WRITE_UNCHANGED : WRITE_CREATED,
                                            .existed = live != NULL };
        if (r < 0)
                return r == -ENOENT ? create_unless_omitted(w, e) : r;
        if (*manifest_metadata(live, "deletionTimestamp")) /* the apply would succeed, and then vanish */
                return still_deleting(w->m, e);
        r = update(w, live, e);
        if (r == -EINVAL && !admission_has_blocked(e) && may_replace(w->m, live))
                return replace(w, live, e);
        return r;
}

/* Notes the causes that the API server and its webhooks give only as text. */
static void classify_failure(const struct error *e, struct write_result *result) {
        /* "is already allocated", "is already defined in ingress", "is already marked as default" */
        result->collides = strstr(e->message, "is already ") != NULL;
        if (strstr(e->message, "immutable") || strstr(e->message, "typed patch object"))
                result->inexact = false;
}

int manifest_write(struct kube_any *api, const struct manifest *m, struct write_options options,
                   struct write_result *ret, struct error *e) {
        const struct write w = { api, m, options.dry_run, options.undo, options.pruner, ret };
        int r = -EBUSY;

        for (unsigned i = 0; r == -EBUSY && i < CONFLICTS_MAX; i++)
                r = attempt(&w, e);
        if (manifest_ref_is(&m->ref, "", "Secret"))
                hide_values(&w, r, e);
        if (r == 0)
                return 0;
        classify_failure(e, ret);
        if (strstr(e->message, "field is immutable"))
                text_append(e->message, sizeof e->message,
                            ". Give the object a new name, or delete it first");
        snprintf(e->file, sizeof e->file, "%s", m->file);
        e->line = m->line;
        return r;
}
