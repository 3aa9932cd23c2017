/* Warnings about settings that are valid but questionable. */
#include "agent/base/config/effective.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/profile.h"
#include "agent/base/config/skips.h"
#include "agent/base/config/validate.h"
#include "agent/base/config/vip_network.h"
#include "agent/base/config/warner.h"
#include "templates/command.h"
#include "templates/removed.h"
#include "vrrp/protocol/class.h"
#include <stdarg.h>
#include <strings.h>

void config_warn(const struct warner *w, const char *fmt, ...) {
        char text[1024];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        w->warn(w->userdata, text);
}

bool config_size_warning(enum vip_election election, size_t n, size_t witnesses, char *out, size_t size) {
        bool majority = election == VIP_ELECTION_MAJORITY;

        if (!majority && n == 2)
                snprintf(out, size,
                         "with two members, both take the VIP during a network partition (split brain). If "
                         "etcd runs on them, it loses quorum when either fails");
        else if (majority && n == 1)
                snprintf(out, size, "with one member, the VIP is unavailable if that member fails");
        else if (majority && n == 2)
                snprintf(out, size,
                         "with two members, the VIP is unavailable if either fails, because one of two is "
                         "not a majority. Add a third member; it can be a witness");
        else if (majority && n > 0 && n % 2 == 0)
                snprintf(out, size,
                         "with %zu members, the VIP tolerates %zu failure%s, the same as with %zu. After %zu "
                         "failures, %zu of %zu are not a majority. Use an odd number of members",
                         n, n / 2 - 1, n == 4 ? "" : "s", n - 1, n / 2, n / 2, n);
        else if (n > 1 && n - witnesses == 1)
                snprintf(out, size,
                         "all members but one are witnesses, which never hold the VIP. The VIP is "
                         "unavailable if that member fails");
        else
                return false;
        return true;
}

static void warn_size(const struct warner *w, const struct vip_config *v) {
        size_t witnesses = 0;
        char text[256];

        for (size_t i = 0; i < v->n_members; i++)
                witnesses += v->members[i].witness;
        if (config_size_warning(v->election, v->n_members, witnesses, text, sizeof text))
                config_warn(w, "%s", text);
}

static void warn_members(const struct warner *w, const struct vip_config *v) {
        const struct vip_address *a = &v->addresses[0];

        for (size_t i = 0; i < v->n_members; i++) {
                const struct member *m = &v->members[i];

                if (m->address.family == a->ip.family && !m->witness && !config_prefix_unknown(a) &&
                    !vrrp_ip_same_network(&m->address, &a->ip, a->prefix))
                        config_warn(w, "member \"%.60s\" (%s) is not in the VIP's network", m->name,
                                    vrrp_ip_text(&m->address).v);
        }
}

/* Warns about an IPv6 group without a link-local address (RFC 9568 section 5.2.9). */
static void warn_ipv6(const struct warner *w, const struct vip_config *v) {
        const struct vrrp_ip *ipv6 = NULL;

        for (size_t i = 0; i < v->n_addresses; i++) {
                if (vrrp_ip_link_local(&v->addresses[i].ip))
                        return;
                if (v->addresses[i].ip.family == AF_INET6)
                        ipv6 = &v->addresses[i].ip;
        }
        if (v->transport == VIP_TRANSPORT_IP && ipv6)
                config_warn(w,
                            "the group of %s has no link-local address. RFC 9568 requires one in each IPv6 "
                            "group, and routers from other vendors may enforce this. Add one to vip.address, "
                            "such as fe80::%u/64",
                            vrrp_ip_text(ipv6).v, v->vrid);
}

/* Warns about a priority so low that the peers would consider this node unhealthy and take over its VIP. */
static void warn_priority(const struct warner *w, const struct vip_config *v) {
        if (v->transport == VIP_TRANSPORT_IP && v->priority > 0 && v->priority <= VRRP_DEGRADED_MAX)
                config_warn(w,
                            "vip.priority: %u is in the range that an unhealthy node advertises. Use a value "
                            "above %d",
                            v->priority, VRRP_DEGRADED_MAX);
}

static void warn_preempt_delay(const struct warner *w, const struct vip_config *v) {
        if (v->preempt == VIP_PREEMPT_NEVER && v->preempt_delay_us > 0)
                config_warn(w, "vip.preemptDelay has no effect, because vip.preempt is never");
}

/* This is not an error, because one link can carry several networks. */
static void warn_pool(const struct warner *w, const struct pool *pool, const struct vip_config *v) {
        for (size_t i = 0; i < pool->n;) {
                const struct vip_address *a = config_outside_vip_network(v, &pool->v[i]);
                char range[POOL_RANGE_SIZE];

                if (!a) {
                        i++;
                        continue;
                }
                i = pool_range(pool, i, range);
                config_warn(w,
                            "serviceAddresses: %s is outside the VIP's network %s/%u. The masters announce "
                            "the pool only on the VIP's interface. Choose addresses in that network, unless "
                            "the same link carries both networks",
                            range, vrrp_ip_text(&a->ip).v, a->prefix);
        }
}

static bool is_listed(const struct str_list *names, const struct vrrp_ip *ip) {
        struct vrrp_ip a;

        for (size_t i = 0; i < names->n; i++)
                if (vrrp_ip_parse(names->items[i], &a) == 0 && vrrp_ip_equal(&a, ip))
                        return true;
        return false;
}

/* Warns about VIPs that are missing from the API server's certificate. The server listens on all VIPs of
 * the group, but by default its certificate covers only the endpoint. */
static void warn_sans(const struct warner *w, const struct config *c, const struct vip_config *v) {
        for (size_t i = 1; c->cluster && i < v->n_addresses; i++) {
                struct vrrp_ip_text address = vrrp_ip_text(&v->addresses[i].ip);

                if (!is_listed(&c->cert_sans, &v->addresses[i].ip))
                        config_warn(w,
                                    "the VIP %s is not listed in apiServer.certSANs, so the API server's "
                                    "certificate will not be valid for it",
                                    address.v);
        }
}

/* ---- cluster settings ---- */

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
                { c->cni == CNI_NONE && c->network_policies, "flannel.networkPolicies", "cni is none" },
                { c->dns_disabled && c->dns_image_repository, "dns.imageRepository", "dns.disabled is set" },
                { c->dns_disabled && c->dns_image_tag, "dns.imageTag", "dns.disabled is set" },
                { c->proxy_disabled && c->kube_proxy_config_text, "the KubeProxyConfiguration",
                  "proxy.disabled is set" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (rows[i].unused)
                        config_warn(w, "%s has no effect, because %s", rows[i].setting, rows[i].reason);
}

/* kubeadm installs no pod network, so its files for Cilium say only that kube-proxy is left out. */
static void warn_flannel_alone(const struct warner *w, const struct config *c) {
        if (c->cni == CNI_FLANNEL && !config_skips_phase(c, "addon", "flannel") && config_omits_proxy(c))
                config_warn(w,
                            "%s leaves kube-proxy out, but the pod network is flannel, which does not "
                            "implement Services. If Cilium or Calico is to replace both, set `cni: none` in "
                            "the AgentConfiguration",
                            c->proxy_disabled ? "proxy.disabled" : "skipping addon/kube-proxy");
}

static void warn_cluster(const struct warner *w, const struct config *c) {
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
        warn_flannel_alone(w, c);
        config_warn_ports(w, c);
        profile_warnings(c, w->warn, w->userdata);
}

/* ---- all warnings ---- */

void config_warnings(const struct config *c, void (*warn)(void *userdata, const char *text), void *userdata) {
        const struct warner w = { warn, userdata };
        const struct vip_config *v = config_vip(c);
        struct vrrp_ip self;

        if (c->cluster && !c->endpoint_host)
                config_warn(&w, "neither vip.address nor controlPlaneEndpoint is set, so " CONFIG_NEEDS_VIP);
        if (c->cluster)
                warn_cluster(&w, c);
        if (!v)
                return;
        warn_size(&w, v);
        warn_members(&w, v);
        warn_sans(&w, c, v);
        warn_pool(&w, &c->pool, v);
        for (size_t i = 0; i < c->vips.n; i++) {
                warn_ipv6(&w, &c->vips.items[i]);
                warn_priority(&w, &c->vips.items[i]);
                warn_preempt_delay(&w, &c->vips.items[i]);
        }
        if (c->advertise_address && vrrp_ip_parse(c->advertise_address, &self) == 0 &&
            self.family == v->addresses[0].ip.family && !config_prefix_unknown(&v->addresses[0]) &&
            !vrrp_ip_same_network(&self, &v->addresses[0].ip, v->addresses[0].prefix))
                config_warn(&w, "the advertise address %s is not in the VIP's network", c->advertise_address);
}
