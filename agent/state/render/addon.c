#include "agent/state/render/addon.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/read_only.h"
#include "templates/objects.h"
#include <errno.h>

const struct kube_ref addon_policies_ref = { "apps/v1", "DaemonSet", "kube-system", "kube-network-policies" };

/* The pod network comes last: flannel connects to the control plane endpoint and needs neither of the
 * other add-ons. */
static const struct addon_part parts[] = {
        { "coredns", "coredns", KUBE_OURS },
        { "coredns", "coredns-configmap", KUBE_SHARED },
        { "coredns", "coredns-deployment", KUBE_SHARED },
        { "kube-proxy", "kube-proxy", KUBE_OURS },
        { "kube-proxy", "kube-proxy-configmap", KUBE_SHARED },
        { "kube-proxy", "kube-proxy-daemonset", KUBE_SHARED },
        { "flannel", "flannel", KUBE_OURS },
        { "flannel", "flannel-configmap", KUBE_SHARED },
        { "flannel", "flannel-daemonset", KUBE_SHARED },
        { ADDON_POLICIES, "network-policies", KUBE_OURS },
        { ADDON_POLICIES, "network-policies-daemonset", KUBE_SHARED },
};

const struct addon_part *addon_part(const char *addon, size_t i) {
        for (size_t k = 0; k < ARRAY_SIZE(parts); k++)
                if (!strcmp(parts[k].addon, addon) && i-- == 0)
                        return &parts[k];
        return NULL;
}

const char *addon_unwanted(const struct config *c, const char *addon) {
        if (!strcmp(addon, "coredns") && c->dns_disabled)
                return "dns.disabled is true";
        if (!strcmp(addon, "kube-proxy") && c->proxy_disabled)
                return "proxy.disabled is true";
        if (!strcmp(addon, "flannel") && c->cni == CNI_NONE)
                return "cni is none";
        if (!strcmp(addon, "flannel") && !c->pod_subnet)
                return "networking.podSubnet is not set";
        if (!strcmp(addon, ADDON_POLICIES))
                return c->network_policies ? addon_unwanted(c, "flannel")
                                           : "flannel.networkPolicies is not true";
        return NULL;
}

/* The values computed for the templates. The strings are owned. */
struct values {
        char images[5][512];
        char api_url[CONFIG_HOST_PORT_SIZE + 8], port[8], replicas[12], dns_cache[640];
        char *net_conf, *proxy_config;
};

static void values_done(struct values *x) {
        free(x->net_conf);
        free(x->proxy_config);
}

/* Adds each network of "A,B" under flannel's key for its address family. */
static int add_networks(json_t *conf, const char *subnets) {
        for (const char *s = subnets; *s; s += *s == ',') {
                size_t n = strcspn(s, ",");
                bool v6 = memchr(s, ':', n) != NULL;

                if (json_object_set_new(conf, v6 ? "IPv6Network" : "Network", json_stringn(s, n)) < 0 ||
                    (v6 && json_object_set_new(conf, "EnableIPv6", json_true()) < 0))
                        return -ENOMEM;
                s += n;
        }
        if (!json_object_get(conf, "Network") && json_object_set_new(conf, "EnableIPv4", json_false()) < 0)
                return -ENOMEM;
        return 0;
}

/* Builds flannel's net-conf.json. */
static int make_net_conf(const struct config *c, char **ret) {
        static const char *const backends[] = { [FLANNEL_VXLAN] = "vxlan",
                                                [FLANNEL_HOST_GW] = "host-gw",
                                                [FLANNEL_WIREGUARD] = "wireguard" };
        CLEANUP(jread_decref) json_t *conf = json_object();
        CLEANUP(freep) char *text = NULL;

        if (!conf || add_networks(conf, c->pod_subnet) < 0 ||
            json_object_set_new(conf, "EnableNFTables", json_false()) < 0 ||
            json_object_set_new(conf, "Backend", json_pack("{s:s}", "Type", backends[c->flannel_backend])) <
                    0 ||
            !(text = json_dumps(conf, JSON_INDENT(2))))
                return -ENOMEM;
        return asprintf(ret, "%s\n", text) < 0 ? -ENOMEM : 0;
}

static int find_images(const struct tmpl_values *v, struct values *x, struct error *e) {
        static const char *const names[] = { "coredns", "kube-proxy", "flannel", "flannel-cni-plugin",
                                             "kube-network-policies" };
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if ((r = tmpl_image_named(v, names[i], x->images[i], sizeof x->images[i])) < 0 &&
                    r != -ENOENT)
                        return error_set(e, EXIT_INPUT, "failed to build the image name of %s: %s", names[i],
                                         strerror(-r));
        return 0;
}

/* Writes the text that follows "cache 30" in the Corefile. kubeadm upgrades the add-on directly if the
 * Corefile is the default of its own version, and migrates any other Corefile. An option that this version
 * of the CoreDNS migration does not know stops the upgrade. */
static void print_dns_cache(const struct config *c, char *out, size_t size) {
        *out = '\0';
        if (tmpl_version_has(c->kubernetes_version, NULL, 0, TMPL_DNS_UNCACHED))
                snprintf(out, size, " {\n       disable success %s\n       disable denial %s\n    }",
                         c->dns_domain, c->dns_domain);
}

static int compute(const struct addon_source *from, const struct addon_part *part, struct values *x,
                   struct error *e) {
        const struct config *c = from->config;
        char endpoint[CONFIG_HOST_PORT_SIZE];
        size_t size;
        int r;

        if ((r = find_images(render_values_get(from->values), x, e)) < 0)
                return r;
        snprintf(x->api_url, sizeof x->api_url, "https://%s",
                 config_host_port(c->endpoint_host, c->endpoint_port, endpoint));
        snprintf(x->port, sizeof x->port, "%u", c->endpoint_port);
        snprintf(x->replicas, sizeof x->replicas, "%u", from->dns_replicas);
        print_dns_cache(c, x->dns_cache, sizeof x->dns_cache);
        if (!strcmp(part->name, "flannel-configmap") && make_net_conf(c, &x->net_conf) < 0)
                return error_memory(e);
        if (!strcmp(part->name, "kube-proxy-configmap"))
                return render_template(from->values, "kube-proxy-config", &x->proxy_config, &size, e);
        return 0;
}

/* Applies the patches for this part. kubeadm patches the CoreDNS Deployment and, from 1.37, the kube-proxy
 * DaemonSet. triarch applies both kinds of patches for every version. */
static int patch(const struct tmpl_values *v, const struct addon_part *part, char **text, size_t *size,
                 struct tmpl_error *why) {
        static const char *const targets[][2] = { { "coredns-deployment", "corednsdeployment" },
                                                  { "kube-proxy-daemonset", "kubeproxydaemonset" } };

        for (size_t i = 0; i < ARRAY_SIZE(targets); i++)
                if (!strcmp(part->name, targets[i][0]))
                        return tmpl_patch_apply(v->patches, v->n_patches, targets[i][1], text, size, why);
        return 0;
}

/* Returns a second CNI directory, because nodes may differ: Debian's, or the upstream one if this master's
 * runtime already uses Debian's. Returns NULL for a read-only directory, which would keep flannel's pod
 * from starting. */
static const char *other_cni_dir(const struct addon_source *from) {
        const char *dir = !strcmp(from->cni_bin_dir, CNI_BIN_DIR_DEBIAN) ? CNI_BIN_DIR : CNI_BIN_DIR_DEBIAN;

        return path_is_read_only(from->root ? from->root : "", dir) ? NULL : dir;
}

static bool has_ipv6_vxlan(const struct config *c) {
        return c->flannel_backend == FLANNEL_VXLAN && c->pod_subnet && strchr(c->pod_subnet, ':');
}

static int render(const struct addon_source *from, const struct addon_part *part, const struct values *x,
                  char **ret, size_t *ret_size, struct tmpl_error *why) {
        const struct tmpl_values *v = render_values_get(from->values);
        const struct config *c = from->config;
        const struct tmpl_pair pairs[] = {
                { "coredns_image", x->images[0] },
                { "proxy_image", x->images[1] },
                { "flannel_image", x->images[2] },
                { "flannel_cni_image", x->images[3] },
                { "policies_image", x->images[4] },
                { "coredns_replicas", x->replicas },
                { "api_url", x->api_url },
                { "endpoint_host", c->endpoint_host },
                { "endpoint_port", x->port },
                { "net_conf", x->net_conf },
                { "proxy_config", x->proxy_config },
                { "cni_bin_dir", from->cni_bin_dir },
                { "cni_bin_dir_other", other_cni_dir(from) },
                { "dns_cache", x->dns_cache },
                { "ipv6_vxlan", has_ipv6_vxlan(c) ? "" : NULL },
                { NULL, NULL },
        };
        int r = tmpl_render_objects(part->name, pairs, v, ret, ret_size, why);

        if (r < 0)
                return r;
        if ((r = patch(v, part, ret, ret_size, why)) == 0)
                return 0;
        free(*ret);
        *ret = NULL;
        return r;
}

int addon_render(const struct addon_source *from, const struct addon_part *part, char **ret, size_t *ret_size,
                 struct error *e) {
        CLEANUP(values_done) struct values x = { 0 };
        struct tmpl_error why = { 0 };
        int r = compute(from, part, &x, e);

        if (r < 0)
                return r;
        r = render(from, part, &x, ret, ret_size, &why);
        if (r < 0)
                error_set(e, r == -ENOMEM ? EXIT_FAILED : EXIT_INPUT, "failed to render %s: %s", part->name,
                          *why.what ? why.what : strerror(-r));
        return r;
}
