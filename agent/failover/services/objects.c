#include "agent/failover/services/objects.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_apply.h"
#include "agent/base/common/jread.h"
#include "agent/failover/services/claims.h"
#include <errno.h>

#define CLUSTER_WIDE     "metadata: {name: " SERVICES_OBJECT "}\n"
#define NAMESPACED(name) "metadata: {name: " name ", namespace: " SERVICES_NAMESPACE "}\n"
#define PROXY_ROLE       SERVICES_OBJECT "-proxy"
#define RBAC             "---\napiVersion: rbac.authorization.k8s.io/v1\n"
#define ADMISSION        "---\napiVersion: admissionregistration.k8s.io/v1\n"
#define BINDS(kind, name)                                                                                    \
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: " kind ", name: " name "}\n"                   \
        "subjects: [{kind: ServiceAccount, name: " SERVICES_OBJECT ", namespace: " SERVICES_NAMESPACE "}]\n"

// clang-format off
static const char account[] =
        "apiVersion: v1\n"
        "kind: ServiceAccount\n" NAMESPACED(SERVICES_OBJECT)
        "automountServiceAccountToken: false\n"
        "---\n"
        "apiVersion: v1\n"
        "kind: ConfigMap\n" NAMESPACED(SERVICES_OBJECT)
        RBAC "kind: ClusterRole\n" CLUSTER_WIDE
        "rules:\n"
        "- {apiGroups: [''], resources: [services], verbs: [get, list, watch]}\n"
        "- {apiGroups: [''], resources: [services/status], verbs: [patch]}\n"
        "- {apiGroups: [''], resources: [nodes], verbs: [list, watch]}\n"
        "- {apiGroups: [''], resources: [events], verbs: [create, patch]}\n"
        RBAC "kind: ClusterRoleBinding\n" CLUSTER_WIDE BINDS("ClusterRole", SERVICES_OBJECT)
        RBAC "kind: Role\n" NAMESPACED(SERVICES_OBJECT)
        "rules:\n"
        "- {apiGroups: [''], resources: [configmaps], resourceNames: [" SERVICES_OBJECT "], verbs: [get, patch]}\n"
        RBAC "kind: RoleBinding\n" NAMESPACED(SERVICES_OBJECT) BINDS("Role", SERVICES_OBJECT)
        /* COMPAT(0.7.0): a separate Role, because that release restores its own rules in the first one. */
        RBAC "kind: Role\n" NAMESPACED(PROXY_ROLE)
        "rules:\n"
        "- {apiGroups: [apps], resources: [daemonsets], resourceNames: [kube-proxy], verbs: [list, watch]}\n"
        RBAC "kind: RoleBinding\n" NAMESPACED(PROXY_ROLE) BINDS("Role", PROXY_ROLE);

/* A Service that already had such an address before the policy can still be updated and deleted. */
static const char policy[] =
        ADMISSION "kind: ValidatingAdmissionPolicyBinding\n" CLUSTER_WIDE
        "spec: {policyName: " SERVICES_OBJECT ", validationActions: [Deny]}\n"
        ADMISSION "kind: ValidatingAdmissionPolicy\n" CLUSTER_WIDE
        "spec:\n"
        "  matchConstraints:\n"
        "    resourceRules:\n"
        "    - {apiGroups: [''], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [services, services/status]}\n"
        "  validations:\n"
        "  - message: spec.externalIPs must not contain a VIP or an address from serviceAddresses. Use a Service of type LoadBalancer\n"
        "    expression: >-\n"
        "      !has(object.spec.externalIPs) ||\n"
        "      (oldObject != null && has(oldObject.spec.externalIPs) &&\n"
        "      object.spec.externalIPs == oldObject.spec.externalIPs && object.spec.ports == oldObject.spec.ports) ||\n"
        "      !object.spec.externalIPs.exists(a, a.matches(variables.vips) || a.matches(variables.pool))\n"
        "  - message: the status must not contain a VIP, and only triarch assigns the addresses from serviceAddresses\n"
        "    expression: >-\n"
        "      variables.after.all(a, a in variables.before || !a.matches(variables.vips) &&\n"
        "      (request.userInfo.username == 'system:serviceaccount:" SERVICES_NAMESPACE ":" SERVICES_OBJECT "' ||\n"
        "      !a.matches(variables.pool)))\n"
        "  variables:\n"
        "  - name: after\n"
        "    expression: \"object.?status.?loadBalancer.?ingress.orValue([]).map(i, i.?ip.orValue(''))\"\n"
        "  - name: before\n"
        "    expression: \"oldObject == null ? [] : oldObject.?status.?loadBalancer.?ingress.orValue([]).map(i, i.?ip.orValue(''))\"\n";
// clang-format on

void service_address_pattern(FILE *f, const struct vrrp_ip *ip) {
        const uint8_t *b = ip->b;
        const char *separator = "";

        if (ip->family == AF_INET) {
                fprintf(f, "(.*:)?0*%u[.]0*%u[.]0*%u[.]0*%u|[0:]*ffff:0*%x:0*%x", b[0], b[1], b[2], b[3],
                        b[0] << 8 | b[1], b[2] << 8 | b[3]);
                return;
        }
        for (size_t i = 0; i < sizeof ip->b; i += 2)
                if (b[i] || b[i + 1]) {
                        fprintf(f, "%s[0:]*%x", separator, b[i] << 8 | b[i + 1]);
                        separator = ":";
                }
        fputs("(:[0:]*)?|.*:.*[.].*", f); /* the last 32 bits can be written like an IPv4 address */
}

/* Both patterns begin with an alternative that no address matches, so that the list may be empty. */
static void write_variables(FILE *f, const struct config *c) {
        fputs("  - name: vips\n    expression: \"'(?i)^(-", f);
        for (size_t i = 0; i < c->vips.n; i++)
                for (size_t j = 0; j < c->vips.items[i].n_addresses; j++) {
                        fputc('|', f);
                        service_address_pattern(f, &c->vips.items[i].addresses[j].ip);
                }
        fputs(")$'\"\n  - name: pool\n    expression: \"'(?i)^(-", f);
        for (size_t i = 0; i < c->pool.n; i++) {
                fputc('|', f);
                service_address_pattern(f, &c->pool.v[i]);
        }
        fputs(")$'\"\n", f);
}

int service_objects(const struct config *c, json_t **ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return error_memory(e);
        fputs(account, f);
        fputs(policy, f);
        write_variables(f, c);
        return fclose(f) != 0 ? error_memory(e) : kube_objects_parse(text, size, SERVICES_OBJECT, ret, e);
}

int service_objects_apply(struct kube *k, const struct config *c, struct error *e) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        int r = service_objects(c, &objects, e);

        for (size_t i = 0; i < json_array_size(objects) && r == 0; i++)
                r = admission_apply_if_changed(k, json_array_get(objects, i), e);
        return r;
}

int service_objects_delete(struct kube *k, const struct config *c, struct error *e) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        int r = service_objects(c, &objects, e);

        for (size_t i = 0; i < json_array_size(objects) && r == 0; i++) {
                struct kube_ref ref;

                if ((r = kube_ref_of(json_array_get(objects, i), &ref, e)) == 0 &&
                    (r = kube_delete(k, &ref, e)) == -ENOENT)
                        r = 0;
        }
        return r;
}
