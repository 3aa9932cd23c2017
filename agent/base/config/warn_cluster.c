/* Warnings about cluster settings that are valid but questionable. */
#include "agent/base/config/effective.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/profile.h"
#include "agent/base/config/warner.h"
#include "templates/command.h"
#include "templates/removed.h"
#include <strings.h>

enum { MASTERS = 3 };

static void warn_pods(const struct warner *w, const struct config *c) {
        struct network pods[NETWORKS_MAX], services[NETWORKS_MAX];
        size_t n = c->pod_subnet ? networks_parse(c->pod_subnet, pods) : 0, m;
        unsigned nodes = config_node_networks(c);

        if (nodes < MASTERS)
                config_warn(w,
                            "networking.podSubnet: %s has pod CIDRs for only %u node%s, which is not enough "
                            "for three masters. Use a larger network",
                            c->pod_subnet, nodes, nodes == 1 ? "" : "s");
        m = networks_parse(c->service_subnet, services);
        for (size_t i = 0; i < n; i++)
                for (size_t j = 0; j < m; j++)
                        if (pods[i].address.family == services[j].address.family &&
                            network_overlap(&pods[i], &services[j]))
                                config_warn(w,
                                            "networking: podSubnet %s contains serviceSubnet %s. That range "
                                            "is not assigned to any node's pods",
                                            c->pod_subnet, c->service_subnet);
}

/* Warns about the port of a DNS endpoint. Preflight checks whether the name resolves to the VIP. */
static void warn_endpoint(const struct warner *w, const struct config *c) {
        struct vrrp_ip ip;

        if (c->vips.n && c->endpoint_host && vrrp_ip_parse(c->endpoint_host, &ip) < 0 &&
            c->endpoint_port != c->bind_port && c->endpoint_port != c->vips.items[0].balancer_port)
                config_warn(w,
                            "controlPlaneEndpoint: %s:%u: the API server listens on the VIP only on port %u. "
                            "Omit the port, unless your own load balancer listens on it",
                            c->endpoint_host, c->endpoint_port, c->bind_port);
}

/* Warns about the node IP in etcd's arguments, because kubeadm-config and join pass them to all masters. */
static void warn_own_addresses(const struct warner *w, const struct config *c) {
        const struct name_values *args = &c->etcd.extra_args;

        for (size_t i = 0; i < args->n && c->advertise_address; i++)
                if (!strncmp(args->items[i].name, "listen-", 7) &&
                    config_urls_have_host(args->items[i].value, c->advertise_address))
                        config_warn(w,
                                    "etcd.local.extraArgs: %s contains the node IP %s, but all masters get "
                                    "this argument. Use 0.0.0.0, or set it for this node only with --patches",
                                    args->items[i].name, c->advertise_address);
}

static void warn_leaders(const struct warner *w, const struct config *c) {
        const struct {
                const char *name;
                const struct name_values *args;
        } parts[] = { { "controllerManager", &c->controller_manager.extra_args },
                      { "scheduler", &c->scheduler.extra_args } };

        for (size_t p = 0; p < ARRAY_SIZE(parts); p++)
                for (size_t i = 0; i < parts[p].args->n; i++)
                        if (!strcmp(parts[p].args->items[i].name, "leader-elect") &&
                            tmpl_flag_is_false(parts[p].args->items[i].value))
                                config_warn(
                                        w,
                                        "%s.extraArgs: leader-elect is false, so several instances would be "
                                        "active at once after a second master joins. Remove the argument",
                                        parts[p].name);
}

static void warn_versions(const struct warner *w, const struct config *c) {
        char text[256];

        if (tmpl_version_untested(c->kubernetes_version, text, sizeof text))
                config_warn(w, "%s", text);
        if (c->etcd_image_tag && tmpl_version_has(c->kubernetes_version, NULL, 0, TMPL_ETCD_36_ALWAYS) &&
            tmpl_etcd_arg_too_new(c->etcd_image_tag, "feature-gates", text, sizeof text))
                config_warn(w,
                            "etcd.local.imageTag: etcd %s does not start with the default flags of "
                            "Kubernetes %s. Use etcd 3.6 or later",
                            c->etcd_image_tag, c->kubernetes_version);
}

/* kubeadm would generate a token here, only to print it in its join command. */
static void warn_tokens(const struct warner *w, const struct config *c) {
        for (size_t i = 0; i < c->bootstrap_tokens.n; i++)
                if (!c->bootstrap_tokens.items[i].token)
                        config_warn(
                                w,
                                "bootstrapTokens[%zu] has no token, so none is created. `triarch join` does "
                                "not need one. For `kubeadm join`, run `kubeadm token create` after init",
                                i);
}

static bool has_variable(const struct name_values *envs, const char *name) {
        for (size_t i = 0; i < envs->n; i++)
                if (!strcasecmp(envs->items[i].name, name) && *envs->items[i].value)
                        return true;
        return false;
}

static void warn_proxy(const struct warner *w, const char *component, const struct name_values *envs) {
        if (has_variable(envs, "HTTPS_PROXY") && !has_variable(envs, "NO_PROXY"))
                config_warn(
                        w,
                        "%s.extraEnvs sets HTTPS_PROXY but not NO_PROXY, so connections inside the cluster "
                        "can go to the proxy. Add NO_PROXY with the networks of the nodes, services and pods",
                        component);
}

/* Warns about settings for a feature that another setting turns off. */
static void warn_unused(const struct warner *w, const struct config *c) {
        const char *flannel_default = config_find(fields_agent, "flannel.imageRepository")->def;
        const bool flannel_repository =
                c->flannel_image_repository &&
                (!flannel_default || strcmp(c->flannel_image_repository, flannel_default) != 0);
        const struct {
                bool unused;
                const char *setting, *reason;
        } rows[] = {
                { c->service_class_only && c->pool.n == 0, "serviceClassOnly",
                  "serviceAddresses is not set" },
                { c->api_load_balancing && c->endpoint_host && c->vips.n == 0, "apiServerLoadBalancing",
                  "the cluster has no VIP" },
                { c->cni == CNI_NONE && c->flannel_backend != FLANNEL_VXLAN, "flannel.backend",
                  "cni is none" },
                { c->cni == CNI_NONE && flannel_repository, "flannel.imageRepository", "cni is none" },
                { c->dns_disabled && c->dns_image_repository, "dns.imageRepository", "dns.disabled is set" },
                { c->dns_disabled && c->dns_image_tag, "dns.imageTag", "dns.disabled is set" },
                { c->proxy_disabled && c->kube_proxy_config_text, "the KubeProxyConfiguration",
                  "proxy.disabled is set" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (rows[i].unused)
                        config_warn(w, "%s has no effect, because %s", rows[i].setting, rows[i].reason);
}

void config_warn_cluster(const struct warner *w, const struct config *c) {
        warn_versions(w, c);
        warn_tokens(w, c);
        warn_proxy(w, "apiServer", &c->api_server.extra_envs);
        warn_proxy(w, "controllerManager", &c->controller_manager.extra_envs);
        warn_proxy(w, "scheduler", &c->scheduler.extra_envs);
        warn_proxy(w, "etcd.local", &c->etcd.extra_envs);
        warn_pods(w, c);
        warn_endpoint(w, c);
        warn_own_addresses(w, c);
        warn_leaders(w, c);
        warn_unused(w, c);
        config_warn_ports(w, c);
        profile_warnings(c, w->warn, w->userdata);
}
