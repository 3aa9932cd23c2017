#include "agent/state/manifests/object.h"
#include "agent/base/common/jread.h"
#include <errno.h>

#define CREATED "triarch.dev/created" /* annotation */

enum { RANK_OTHER = 3 };

/* Webhooks and aggregated APIs come last, because they reject requests until their pods run. */
static const struct kind {
        const char *group, *kind;
        unsigned rank;
        bool holds_data;
} kinds[] = {
        { "", "Namespace", 0, true },
        { "apiextensions.k8s.io", "CustomResourceDefinition", 1, true },
        { "", "ServiceAccount", 2, false },
        { "", "Secret", 2, false },
        { "", "ConfigMap", 2, false },
        { "", "PersistentVolume", 2, true },
        { "", "PersistentVolumeClaim", RANK_OTHER, true },
        { "storage.k8s.io", "StorageClass", 2, false },
        { "scheduling.k8s.io", "PriorityClass", 2, false },
        { "rbac.authorization.k8s.io", "ClusterRole", 2, false },
        { "rbac.authorization.k8s.io", "Role", 2, false },
        { "admissionregistration.k8s.io", "MutatingWebhookConfiguration", 4, false },
        { "admissionregistration.k8s.io", "ValidatingWebhookConfiguration", 4, false },
        { "apiregistration.k8s.io", "APIService", 4, false },
};

static const struct kind *kind_of(const struct kube_ref *ref) {
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (manifest_ref_is(ref, kinds[i].group, kinds[i].kind))
                        return &kinds[i];
        return NULL;
}

unsigned manifest_rank(const struct kube_ref *ref) {
        const struct kind *k = kind_of(ref);

        return k ? k->rank : RANK_OTHER;
}

bool manifest_is_protected(const struct kube_ref *ref, const json_t *object) {
        const struct kind *k = kind_of(ref);

        return (k && k->holds_data) ||
               !strcmp(json_text(json_at(object, "metadata", "annotations"), "helm.sh/resource-policy"),
                       "keep");
}

/* A copy that the operator creates from `kubectl get` has the annotation, but not our field manager. */
bool manifest_is_ours(const json_t *live) {
        const json_t *entry =
                json_find(json_at(live, "metadata", "managedFields"), "manager", MANIFESTS_MANAGER);

        return json_object_get(json_at(json_object_get(entry, "fieldsV1"), "f:metadata", "f:annotations"),
                               "f:" CREATED);
}

/* The mark is part of the request that creates the object, so no interruption separates the two. */
static json_t *marked_copy(const json_t *object, bool ours) {
        CLEANUP(jread_decref) json_t *copy = json_deep_copy(object);
        json_t *metadata = json_object_get(copy, "metadata"),
               *annotations = json_object_get(metadata, "annotations");

        json_object_del(annotations, CREATED);
        if (ours && (!annotations || json_is_null(annotations)) &&
            json_object_set_new(metadata, "annotations", annotations = json_object()) < 0)
                return NULL;
        if (ours && json_is_object(annotations) &&
            json_object_set_new(annotations, CREATED, json_string("true")) < 0)
                return NULL;
        return TAKE_PTR(copy);
}

/* The API server quotes the values that it rejects. */
static int locate_error(const struct manifest *m, int r, struct error *e) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(&m->ref, subject);
        if (manifest_ref_is(&m->ref, "", "Secret") && (r == -EINVAL || strstr(e->message, "webhook")))
                error_set(e, EXIT_FAILED,
                          "%s: the API server rejected the Secret. Its reason may quote a value, so it is "
                          "not shown. Run `kubectl apply --server-side --dry-run=server -f FILE` to see it",
                          subject);
        snprintf(e->file, sizeof e->file, "%s", m->file);
        e->line = m->line;
        return r;
}

static const char *metadata_text(const json_t *object, const char *key) {
        return json_text(json_object_get(object, "metadata"), key);
}

int manifest_apply(struct kube_any *api, const struct manifest *m, bool dry_run, char ret_uid[MANIFEST_UID],
                   struct error *e) {
        CLEANUP(jread_decref) json_t *before = NULL, *object = NULL, *after = NULL;
        int r = kube_any_get(api, &m->ref, &before, e);

        snprintf(ret_uid, MANIFEST_UID, "%s", metadata_text(before, "uid"));
        if (r < 0 && r != -ENOENT)
                return locate_error(m, r, e);
        if (*metadata_text(before, "deletionTimestamp")) { /* the apply would succeed, and then vanish */
                error_set(e, EXIT_FAILED, "%s %s is still being deleted", m->ref.kind, m->ref.name);
                return locate_error(m, -EAGAIN, e);
        }
        if (!(object = marked_copy(m->object, !before || manifest_is_ours(before))))
                return error_memory(e);
        if ((r = kube_any_apply(api, object, dry_run, &after, e)) < 0)
                return locate_error(m, r, e);
        snprintf(ret_uid, MANIFEST_UID, "%s", metadata_text(after, "uid"));
        if (!before)
                return MANIFEST_CREATED;
        return strcmp(metadata_text(before, "resourceVersion"), metadata_text(after, "resourceVersion"))
                       ? MANIFEST_UPDATED
                       : MANIFEST_UNCHANGED;
}
