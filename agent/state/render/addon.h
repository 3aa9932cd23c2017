/* The Kubernetes objects of a cluster's add-ons: CoreDNS, kube-proxy, flannel and kube-network-policies. This
 * module renders templates/objects from a configuration; agent/setup/init/phase_addon.c applies the result.
 */
#ifndef AGENT_RENDER_ADDON_H
#define AGENT_RENDER_ADDON_H

#include "agent/base/clients/kube_apply.h"
#include "agent/state/render/values.h"

#define ADDON_POLICIES "network-policies"
extern const struct kube_ref addon_policies_ref; /* its DaemonSet */

/* One template of an add-on: objects that belong together and are applied in the same mode. */
struct addon_part {
        const char *addon; /* sub-phase: "coredns", "kube-proxy", "flannel", ADDON_POLICIES */
        const char *name;  /* the template's name */
        /* KUBE_SHARED is for objects that operators customize: drift is kept, with a warning. KUBE_OURS is
         * for RBAC rules and addresses: every run restores them, as kubeadm does. */
        enum kube_mode mode;
};
/* Returns the i-th part of an add-on in the order of application, or NULL past the end. */
const struct addon_part *addon_part(const char *addon, size_t i);
/* Returns the reason why the configuration disables this add-on ("dns.disabled is true"), or NULL. */
const char *addon_unwanted(const struct config *c, const char *addon);

enum { ADDON_DNS_REPLICAS = 2 }; /* on creation, as in kubeadm */
/* The input for rendering. The version, images and patches come from `values`. */
struct addon_source {
        const struct config *config;
        const struct render_values *values;
        unsigned dns_replicas;   /* the current number of CoreDNS replicas */
        const char *cni_bin_dir; /* where the container runtime looks for CNI plugins */
        const char *root;        /* the --root directory; NULL means "" */
};
/* Renders the part. *ret is malloc'ed. Returns 0, or -EINVAL or another errno with *e. */
[[nodiscard]] int addon_render(const struct addon_source *from, const struct addon_part *part, char **ret,
                               size_t *ret_size, struct error *e);

#endif
