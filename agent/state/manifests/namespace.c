#include "agent/state/manifests/namespace.h"
#include "agent/base/common/jread.h"

static const struct {
        const char *group, *kind;
} cluster_scoped[] = {
        { "", "Namespace" },
        { "", "Node" },
        { "", "PersistentVolume" },
        { "admissionregistration.k8s.io", NULL }, /* all kinds */
        { "apiextensions.k8s.io", NULL },
        { "apiregistration.k8s.io", NULL },
        { "certificates.k8s.io", "CertificateSigningRequest" },
        { "certificates.k8s.io", "ClusterTrustBundle" },
        { "flowcontrol.apiserver.k8s.io", NULL },
        { "networking.k8s.io", "IngressClass" },
        { "networking.k8s.io", "ServiceCIDR" },
        { "node.k8s.io", "RuntimeClass" },
        { "rbac.authorization.k8s.io", "ClusterRole" },
        { "rbac.authorization.k8s.io", "ClusterRoleBinding" },
        { "resource.k8s.io", "DeviceClass" },
        { "scheduling.k8s.io", "PriorityClass" },
        { "storage.k8s.io", "CSIDriver" },
        { "storage.k8s.io", "StorageClass" },
        { "storage.k8s.io", "VolumeAttributesClass" },
};

/* An unknown kind counts as namespaced. If it is not, the API server ignores its namespace. */
static bool lacks_namespace(const struct manifest_set *s, const struct kube_ref *ref) {
        if (ref->namespace && *ref->namespace)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(cluster_scoped); i++)
                if (manifest_ref_is(ref, cluster_scoped[i].group,
                                    cluster_scoped[i].kind ? cluster_scoped[i].kind : ref->kind))
                        return false;
        for (size_t i = 0; i < s->n; i++) {
                const json_t *spec = json_object_get(s->v[i].object, "spec");

                if (manifest_ref_is(&s->v[i].ref, "apiextensions.k8s.io", "CustomResourceDefinition") &&
                    manifest_ref_is(ref, json_text(spec, "group"),
                                    json_text(json_object_get(spec, "names"), "kind")))
                        return strcmp(json_text(spec, "scope"), "Cluster") != 0;
        }
        return true;
}

int manifest_set_fill_namespace(struct manifest_set *s, const char *namespace, struct error *e) {
        for (size_t i = 0; i < s->n; i++) {
                struct manifest *m = &s->v[i];
                json_t *metadata = json_object_get(m->object, "metadata");
                const struct kube_ref moved = { m->ref.api_version, m->ref.kind, namespace, m->ref.name };
                const struct manifest *known;

                if (!lacks_namespace(s, &m->ref))
                        continue;
                known = manifest_set_find(s, &moved);
                if (known && known != m)
                        return error_at(e, m->file, m->line, 0,
                                        "%s %s/%s is also defined in %s:%u. Keep only one", moved.kind,
                                        namespace, moved.name, known->file, known->line);
                if (json_object_set_new(metadata, "namespace", json_string(namespace)) < 0)
                        return error_memory(e);
                m->ref.namespace = json_text(metadata, "namespace");
        }
        return 0;
}

static bool is_from_helm(const struct manifest *m) {
        return !strcmp(json_text(json_at(m->object, "metadata", "labels"), "app.kubernetes.io/managed-by"),
                       "Helm");
}

void manifest_set_warn_default(struct manifest_set *s) {
        const struct manifest *first = NULL;
        bool suspect = false;
        size_t n = 0;

        for (size_t i = 0; i < s->n; i++) {
                suspect |= manifest_ref_is(&s->v[i].ref, "", "Namespace");
                if (!lacks_namespace(s, &s->v[i].ref))
                        continue;
                suspect |= is_from_helm(&s->v[i]);
                if (n++ == 0)
                        first = &s->v[i];
        }
        if (first && suspect)
                documents_warn(
                        &s->input, first->file, first->line,
                        "%s %s has no namespace, so it goes to the namespace default (such objects: %zu). "
                        "Set metadata.namespace, or use `triarch bundle create --namespace`",
                        first->ref.kind, first->ref.name, n);
}

void manifest_set_warn_namespaces(struct manifest_set *s, const struct manifest_set *other) {
        CLEANUP(str_list_done) struct str_list seen = { 0 };

        for (size_t i = 0; i < s->n; i++) {
                const char *name = s->v[i].ref.namespace;
                const struct kube_ref ref = { "v1", "Namespace", NULL, name };

                if (!name || !*name || !strcmp(name, "default") || !strncmp(name, "kube-", 5) ||
                    str_list_has(&seen, name))
                        continue;
                (void)str_list_add(&seen, name);
                if (!manifest_set_find(s, &ref) && !manifest_set_find(other, &ref))
                        documents_warn(&s->input, s->v[i].file, s->v[i].line,
                                       "the manifests use the namespace %s, but do not create it. Add a "
                                       "Namespace object unless the cluster has it",
                                       name);
        }
}
