#include "agent/state/manifests/needs.h"
#include "agent/base/common/jread.h"

/* Tests whether a field with that name and value occurs at any depth. */
static bool mentions(json_t *node, const char *field, const json_t *value) {
        const char *key;
        json_t *child;
        size_t i;

        json_array_foreach(node, i, child) {
                if (mentions(child, field, value))
                        return true;
        }
        json_object_foreach(node, key, child) {
                if ((!strcmp(key, field) && json_equal(child, value)) || mentions(child, field, value))
                        return true;
        }
        return false;
}

/* ---- objects in the way ---- */

static bool shares_item(const json_t *old, const json_t *new, const char *list, const char *field) {
        const json_t *item;
        size_t i;

        json_array_foreach(json_at(old, "spec", list), i, item) {
                if (mentions(json_at(new, "spec", list), field, json_object_get(item, field)))
                        return true;
        }
        return false;
}

bool needs_collide(const json_t *old, const json_t *new) {
        const char *kind = json_text(old, "kind"), *ip = json_text(json_object_get(old, "spec"), "clusterIP");

        if (strcmp(kind, json_text(new, "kind")) != 0)
                return false;
        if (!strcmp(kind, "Service"))
                return shares_item(old, new, "ports", "nodePort") ||
                       (strpbrk(ip, ".:") &&
                        !strcmp(ip, json_text(json_object_get(new, "spec"), "clusterIP")));
        if (!strcmp(kind, "Ingress"))
                return shares_item(old, new, "rules", "host");
        return !strcmp(kind, "PriorityClass") && json_flag(old, "globalDefault") &&
               json_flag(new, "globalDefault");
}

/* ---- objects in use ---- */

static bool is_in(const struct manifest *m, const char *namespace) {
        return !strcmp(m->ref.namespace && *m->ref.namespace ? m->ref.namespace : "default", namespace);
}

/* A StatefulSet names its claims TEMPLATE-NAME-ORDINAL. */
static bool generates_claim(const struct manifest *m, const char *claim) {
        char prefix[KUBE_SUBJECT_SIZE];
        const json_t *template;
        size_t i;

        json_array_foreach(json_at(m->object, "spec", "volumeClaimTemplates"), i, template) {
                snprintf(prefix, sizeof prefix, "%s-%s-", manifest_metadata(template, "name"), m->ref.name);
                if (!strncmp(claim, prefix, strlen(prefix)))
                        return true;
        }
        return false;
}

/* `claim` has the fields "namespace" and "name". */
static bool uses_claim(const struct manifest *m, const json_t *claim) {
        const char *name = json_text(claim, "name");

        if (!is_in(m, json_text(claim, "namespace")))
                return false;
        if (manifest_ref_is(&m->ref, "", "PersistentVolumeClaim"))
                return !strcmp(m->ref.name, name);
        return mentions(m->object, "claimName", json_object_get(claim, "name")) || generates_claim(m, name);
}

/* Charts often give a namespace to cluster-scoped objects, too. */
static bool is_cluster_scoped(struct kube_any *api, const struct manifest *m) {
        CLEANUP(jread_decref) json_t *live = NULL;
        struct error unused;

        return kube_any_get(api, &m->ref, &live, &unused) == 0 && !*manifest_metadata(live, "namespace");
}

static bool needs(struct kube_any *api, const struct manifest *m, const struct kube_ref *ref,
                  const json_t *live) {
        const json_t *spec = json_object_get(live, "spec");

        if (manifest_ref_is(ref, "", "Namespace"))
                return is_in(m, ref->name) && !is_cluster_scoped(api, m);
        if (manifest_ref_is(ref, "apiextensions.k8s.io", "CustomResourceDefinition"))
                return manifest_ref_is(&m->ref, json_text(spec, "group"),
                                       json_text(json_object_get(spec, "names"), "kind"));
        if (manifest_ref_is(ref, "", "PersistentVolumeClaim"))
                return uses_claim(m, json_object_get(live, "metadata"));
        if (manifest_ref_is(ref, "", "PersistentVolume"))
                return uses_claim(m, json_object_get(spec, "claimRef")) ||
                       mentions(m->object, "volumeName", json_at(live, "metadata", "name"));
        return false;
}

const struct manifest *needs_find_user(struct kube_any *api, const struct manifest_set *set,
                                       const struct kube_ref *ref, const json_t *live) {
        for (const struct manifest *m = set->v; m && m < set->v + set->n; m++)
                if (needs(api, m, ref, live))
                        return m;
        return NULL;
}
