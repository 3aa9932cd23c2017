#include "agent/state/manifests/object.h"
#include "agent/base/common/jread.h"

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

const char *manifest_metadata(const json_t *object, const char *key) {
        return json_text(json_object_get(object, "metadata"), key);
}

const char *manifest_annotation(const json_t *object, const char *key) {
        return json_text(json_at(object, "metadata", "annotations"), key);
}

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
               !strcmp(manifest_annotation(object, "helm.sh/resource-policy"), "keep");
}

/* A copy that the operator creates from `kubectl get` has the annotation, but not our field manager. */
bool manifest_is_ours(const json_t *live) {
        const json_t *entry =
                json_find(json_at(live, "metadata", "managedFields"), "manager", MANIFESTS_MANAGER);

        return json_object_get(json_at(json_object_get(entry, "fieldsV1"), "f:metadata", "f:annotations"),
                               "f:" MANIFESTS_CREATED);
}
