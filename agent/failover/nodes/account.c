#include "agent/failover/nodes/account.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_apply.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/jread.h"
#include "agent/failover/health/reads.h"
#include <errno.h>

#define FALLBACK LOSS_OBJECT "-votes"
#define NOTICE   LOSS_OBJECT "-addresses"

const struct kube_ref loss_fallback_ref = { "coordination.k8s.io/v1", "Lease", "kube-system", FALLBACK };
const struct kube_ref loss_notice_ref = { "coordination.k8s.io/v1", "Lease", "kube-system", NOTICE };
const struct kube_ref loss_ballots_ref = { "v1", "ConfigMap", "kube-system", LOSS_OBJECT };

/* Workers learn the mode from the next two. This is an empty ConfigMap that exists only
 * with LOSS_ACCESS_ACT. It serves the first workers of a cluster, whose own ConfigMap does not exist yet. */
#define ENABLED LOSS_OBJECT "-enabled"
/* An annotation of the workers' ConfigMap: "true" or "false". Its data would not do: that changes only in a
 * rollout, and an upgrade of the package starts none. */
#define ENABLED_NOTE "triarch.dev/node-failover-enabled"

// clang-format off
#define WRITER LOSS_OBJECT "-endpoints"
#define EVENTS LOSS_OBJECT "-events"
#define IN(namespace) ", namespace: " namespace
#define OBJECT(api, kind, name, place) "---\napiVersion: " api "\nkind: " kind "\nmetadata: {name: " name place "}\n"
#define RBAC(kind, name, place) OBJECT("rbac.authorization.k8s.io/v1", kind, name, place)
#define BINDING(kind, role, name, place) RBAC(kind, name, place) \
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: " role ", name: " name "}\n" \
        "subjects: [{kind: ServiceAccount, name: " LOSS_OBJECT ", namespace: kube-system}]\n"
#define GRANT(role, place, rule) \
        RBAC(role, LOSS_OBJECT, place) "rules: [{" rule "}]\n" BINDING(role "Binding", role, LOSS_OBJECT, place)
#define GRANT_NODES(name, rule) \
        RBAC("Role", name, IN("kube-system")) "rules: [{" rule "}]\n" RBAC("RoleBinding", name, IN("kube-system")) \
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: " name "}\n" \
        "subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: 'system:nodes'}]\n"
#define ON_LEASE(name, verb) "apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [" name "], verbs: [" verb "]"

static const char *const objects[] = {
        [LOSS_ACCESS_WATCH] =
                OBJECT("v1", "ServiceAccount", LOSS_OBJECT, IN("kube-system"))
                "automountServiceAccountToken: false\n"
                GRANT("ClusterRole", "", "apiGroups: [''], resources: [nodes], verbs: [list, watch]")
                GRANT_NODES(ENABLED, "apiGroups: [''], resources: [configmaps], resourceNames: [" ENABLED "], verbs: [get]")
                GRANT_NODES(NOTICE "-reader", ON_LEASE(NOTICE, "watch")),
        [LOSS_ACCESS_REPORT] =
                OBJECT("v1", "ConfigMap", LOSS_OBJECT, IN("kube-system"))
                GRANT("Role", IN("kube-system"),
                      "apiGroups: [''], resources: [configmaps], resourceNames: [" LOSS_OBJECT "], verbs: [get, patch]")
                OBJECT("coordination.k8s.io/v1", "Lease", FALLBACK, IN("kube-system"))
                RBAC("Role", FALLBACK, IN("kube-system")) /* COMPAT(0.7.0): it overwrites the Role above */
                "rules: [{" ON_LEASE(FALLBACK, "patch") "}]\n"
                BINDING("RoleBinding", "Role", FALLBACK, IN("kube-system"))
                GRANT("Role", IN("kube-node-lease"), "apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get]")
                /* The events of Nodes are in `default`, but a tenant may control the roles there. */
                RBAC("ClusterRole", EVENTS, "")
                "rules: [{apiGroups: [''], resources: [events], verbs: [create]}]\n"
                BINDING("ClusterRoleBinding", "ClusterRole", EVENTS, "")
                RBAC("ClusterRole", WRITER, "")
                "rules:\n"
                "- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch, patch]}\n"
                "- {apiGroups: [''], resources: [services], verbs: [list, watch]}\n"
                "- {apiGroups: [''], resources: [pods], verbs: [list]}\n"
                "- {apiGroups: [''], resources: [pods/status, nodes/status], verbs: [patch]}\n"
                BINDING("RoleBinding", "ClusterRole", WRITER, IN("kube-system")), /* for CoreDNS */
        [LOSS_ACCESS_ACT] =
                BINDING("ClusterRoleBinding", "ClusterRole", WRITER, "")
                OBJECT("coordination.k8s.io/v1", "Lease", NOTICE, IN("kube-system"))
                RBAC("Role", NOTICE, IN("kube-system"))
                "rules: [{" ON_LEASE(NOTICE, "patch") "}]\n"
                BINDING("RoleBinding", "Role", NOTICE, IN("kube-system"))
                /* A node that shuts down must know whether the Job controller runs. */
                GRANT_NODES("triarch-node-shutdown", ON_LEASE("kube-controller-manager", "get"))
                OBJECT("v1", "ConfigMap", ENABLED, IN("kube-system")),
};

/* The permission comes last: a read that waits behind a tenant's requests would look like a fault. */
#define AGENT "triarch-healthcheck"
static const char probe_objects[] =
        OBJECT("coordination.k8s.io/v1", "Lease", READS_LEASE, IN("kube-system"))
        OBJECT("flowcontrol.apiserver.k8s.io/v1", "FlowSchema", READS_LEASE, "")
        "spec:\n"
        "  matchingPrecedence: 3\n" /* after Kubernetes' own schema for /livez and /readyz */
        "  priorityLevelConfiguration: {name: exempt}\n"
        "  rules:\n"
        "  - subjects: [{kind: User, user: {name: " AGENT "}}]\n"
        "    resourceRules: [{apiGroups: [coordination.k8s.io], resources: [leases], namespaces: [kube-system], verbs: [get]}]\n"
        RBAC("Role", READS_LEASE, IN("kube-system"))
        "rules: [{" ON_LEASE(READS_LEASE, "get") "}]\n"
        RBAC("RoleBinding", READS_LEASE, IN("kube-system"))
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: " READS_LEASE "}\n"
        "subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: " AGENT "}]\n";
// clang-format on

static int reconcile_object(struct kube *k, const json_t *object, bool wanted, struct error *e) {
        struct kube_ref ref;
        int r;

        if (wanted)
                return admission_apply_if_changed(k, object, e);
        if ((r = kube_ref_of(object, &ref, e)) == 0)
                r = kube_delete(k, &ref, e);
        return r == -ENOENT ? 0 : r;
}

static int reconcile_objects(struct kube *k, const char *yaml, bool wanted, struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        int r = kube_objects_parse(yaml, strlen(yaml), LOSS_OBJECT, &list, e);

        for (size_t i = 0; i < json_array_size(list) && r == 0; i++)
                r = reconcile_object(k, json_array_get(list, i), wanted, e);
        return r;
}

int loss_account_restore(struct kube *admin, enum loss_access access, struct error *e) {
        int r = 0;

        for (size_t level = 0; level <= access && r == 0; level++)
                r = reconcile_objects(admin, objects[level], true, e);
        return r;
}

int loss_objects(json_t **ret, struct error *e) {
        CLEANUP(freep) char *all = NULL;

        if (asprintf(&all, "%s%s%s%s", objects[LOSS_ACCESS_WATCH], objects[LOSS_ACCESS_REPORT],
                     objects[LOSS_ACCESS_ACT], probe_objects) < 0)
                return error_memory(e);
        return kube_objects_parse(all, strlen(all), LOSS_OBJECT, ret, e);
}

int loss_probe_prepare(struct kube *admin, struct error *e) {
        return reconcile_objects(admin, probe_objects, true, e);
}

/* Removes the Role and RoleBinding that older releases have in `default`, unless a tenant has replaced or
 * extended the binding. A failure only leaves them there. */
static void remove_old_event_role(struct kube *k) {
        const struct kube_ref binding = { "rbac.authorization.k8s.io/v1", "RoleBinding", "default",
                                          LOSS_OBJECT };
        const struct kube_ref role = { binding.api_version, "Role", "default", LOSS_OBJECT };
        CLEANUP(jread_decref) json_t *live = NULL;
        const json_t *subjects;
        struct error unused;

        if (kube_get(k, &binding, &live, &unused) < 0)
                return;
        subjects = json_object_get(live, "subjects");
        if (json_array_size(subjects) != 1 || !json_find(subjects, "name", LOSS_OBJECT) ||
            strcmp(json_text(json_object_get(live, "roleRef"), "name"), LOSS_OBJECT) != 0)
                return;
        if (kube_delete(k, &binding, &unused) == 0)
                (void)kube_delete(k, &role, &unused);
}

static const char *note_of(const json_t *workers_map) {
        return json_text(json_at(workers_map, "metadata", "annotations"), ENABLED_NOTE);
}

int loss_publish_enabled(struct kube *admin, bool enabled, struct error *e) {
        const struct kube_ref ref = { "v1", "ConfigMap", "kube-system", "triarch-workers" };
        CLEANUP(jread_decref) json_t *map = NULL, *patch = NULL;
        const char *note = enabled ? "true" : "false";
        int r = kube_get(admin, &ref, &map, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!strcmp(note_of(map), note))
                return 0;
        patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", ENABLED_NOTE, note);
        return patch ? kube_patch(admin, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
}

int loss_read_enabled(struct kube *k, const json_t *workers_map, bool *ret, struct error *e) {
        int r;

        *ret = !strcmp(note_of(workers_map), "true");
        if (*note_of(workers_map))
                return 0;
        r = kube_get(k, &(struct kube_ref){ "v1", "ConfigMap", "kube-system", ENABLED }, NULL, e);
        *ret = r == 0;
        return r == -ENOENT ? 0 : r;
}

int loss_account_prepare(struct kube *admin, enum loss_access access, char **ret_token, struct error *e) {
        const struct kube_ref account = { "v1", "ServiceAccount", "kube-system", LOSS_OBJECT };
        int r = 0;

        for (size_t level = 0; level < ARRAY_SIZE(objects) && r == 0; level++)
                r = reconcile_objects(admin, objects[level], level <= access, e);
        if (r < 0)
                return r;
        remove_old_event_role(admin);
        return kube_request_token(admin, &account, LOSS_TOKEN_S, ret_token, e);
}
