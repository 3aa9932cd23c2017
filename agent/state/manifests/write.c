#include "agent/state/manifests/write.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/ownership.h"
#include "pki/base64.h"
#include <errno.h>

#define HIDDEN                                                                                               \
        "may quote a value, so it is not shown. Run `kubectl apply --server-side --dry-run=server -f FILE` " \
        "to see it"

enum { CONFLICTS_MAX = 5, DELETED_S = 10, POLL_MS = 250 };

struct write {
        struct kube_any *api;
        const struct manifest *m;
        bool dry_run;
        struct write_result *result;
};

static const char *metadata_text(const json_t *object, const char *key) {
        return json_text(json_object_get(object, "metadata"), key);
}

static const char *annotation(const json_t *object, const char *key) {
        return json_text(json_at(object, "metadata", "annotations"), key);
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
                                  metadata_text(live, "resourceVersion"), "managedFields",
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
        if (ownership_prepare(live, object) && (r = write_owners(w, live, e)) < 0)
                return r;
        if ((r = kube_any_apply(w->api, object, w->dry_run, &after, &w->result->remarks, e)) < 0)
                return r;
        if (strcmp(metadata_text(live, "resourceVersion"), metadata_text(after, "resourceVersion")) != 0)
                w->result->outcome = WRITE_UPDATED;
        note_restart(live, after, &w->result->remarks);
        return 0;
}

/* ---- Helm's hooks ---- */

static bool is_hook(const struct manifest *m) {
        return *annotation(m->object, "helm.sh/hook") &&
               (manifest_ref_is(&m->ref, "batch", "Job") || manifest_ref_is(&m->ref, "", "Pod"));
}

/* A hook for the installation may fill a database, so it runs again only if its author expects that. */
static bool may_run_again(const json_t *hook) {
        return strstr(annotation(hook, "helm.sh/hook"), "upgrade") ||
               strstr(annotation(hook, "helm.sh/hook-delete-policy"), "before-hook-creation");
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
        w->result->outcome = may_run_again(w->m->object) ? WRITE_REPLACED : WRITE_SKIPPED;
        if (w->dry_run || w->result->outcome == WRITE_SKIPPED)
                return 0;
        r = kube_any_delete(w->api, &w->m->ref, metadata_text(live, "uid"), e);
        while (r == 0 && wait_more(&deleted))
                r = kube_any_get(w->api, &w->m->ref, NULL, e);
        if (r == -ENOENT)
                return create(w, e);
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
                return r == -ENOENT ? create(w, e) : r;
        if (*metadata_text(live, "deletionTimestamp")) /* the apply would succeed, and then vanish */
                return still_deleting(w->m, e);
        r = update(w, live, e);
        if (r == -EINVAL && !admission_has_blocked(e) && is_hook(w->m) &&
            (manifest_is_ours(live) || *annotation(live, "helm.sh/hook")))
                return replace(w, live, e);
        return r;
}

int manifest_write(struct kube_any *api, const struct manifest *m, bool dry_run, struct write_result *ret,
                   struct error *e) {
        const struct write w = { api, m, dry_run, ret };
        int r = -EBUSY;

        for (unsigned i = 0; r == -EBUSY && i < CONFLICTS_MAX; i++)
                r = attempt(&w, e);
        if (manifest_ref_is(&m->ref, "", "Secret"))
                hide_values(&w, r, e);
        if (r == 0)
                return 0;
        if (strstr(e->message, "field is immutable"))
                text_append(e->message, sizeof e->message,
                            ". Give the object a new name, or delete it first");
        snprintf(e->file, sizeof e->file, "%s", m->file);
        e->line = m->line;
        return r;
}
