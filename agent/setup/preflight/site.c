/* The check for addresses of the site inside the pod or service network. The node could no longer reach them,
 * and neither network can be changed later. */
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/local_addresses.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/addon.h"
#include "agent/state/render/resolver.h"
#include <net/route.h>

enum { TEXT_SIZE = 128, MAX_FINDINGS = 4 };

struct site {
        struct preflight *preflight;
        const struct preflight_check *check;
        const char *name, *text, *option; /* of the cluster's network */
        struct network network;
        unsigned findings;
};

static void compare(struct site *s, const struct network *used, const char *what, const char *which) {
        const bool joins = s->preflight->ctx->join || s->preflight->again;

        if (used->address.family != s->network.address.family || !network_overlap(used, &s->network) ||
            s->findings++ >= MAX_FINDINGS)
                return;
        preflight_add(s->preflight, s->check->level, s->check->name,
                      "%s %s overlaps the %s network %s, so this node and its pods may not reach it. %s%s",
                      what, which, s->name, s->text,
                      joins ? "Change that address"
                            : "The cluster's networks cannot be changed later. Choose another one with ",
                      joins ? "" : s->option);
}

static void compare_address(struct site *s, const char *what, const char *address) {
        struct network host;

        if (vrrp_ip_parse(address, &host.address) < 0)
                return;
        host.prefix = vrrp_ip_bits(&host.address);
        compare(s, &host, what, address);
}

/* Compares the second word of each line that begins with the keyword. */
static void compare_servers(struct site *s, const char *file, const char *keyword, const char *what) {
        const char *cluster_dns = s->preflight->ctx->config->cluster_dns;
        CLEANUP(freep) char *text = root_read(s->preflight->ctx->root, file);
        char word[16], address[64];

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
                if (sscanf(line, "%15s %63s", word, address) == 2 && !strcmp(word, keyword) &&
                    (!cluster_dns || strcmp(address, cluster_dns) != 0))
                        compare_address(s, what, address);
}

/* The check CNIConfig reports what an earlier cluster has left. */
static bool is_pod_interface(const char *name) {
        static const char *const prefixes[] = { "cni",  "flannel", "cali", "cilium",      "vxlan.",
                                                "tunl", "kube-",   "veth", "nodelocaldns" };

        for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
                if (!strncmp(name, prefixes[i], strlen(prefixes[i])))
                        return true;
        return false;
}

static void compare_subnet(struct site *s, const char *what, struct network subnet, const char *interface) {
        char which[TEXT_SIZE];

        snprintf(which, sizeof which, "%s/%u on %s", vrrp_ip_text(&subnet.address).v, subnet.prefix,
                 interface);
        if (!is_pod_interface(interface))
                compare(s, &subnet, what, which);
}

static void compare_interfaces(struct site *s) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };

        (void)local_addresses_read(&all);
        for (size_t i = 0; i < all.n; i++)
                compare_subnet(s, "the subnet of", (struct network){ all.v[i].ip, all.v[i].prefix },
                               all.v[i].interface);
}

/* A wider route, such as the default one, does not show that the site uses these addresses. */
static void compare_routes(struct site *s) {
        CLEANUP(freep) char *text = root_read("", "/proc/net/route");
        char interface[IF_NAMESIZE];
        unsigned destination, flags, mask;

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                struct network route;

                if (sscanf(line, "%15s %8x %*s %4x %*s %*s %*s %8x", interface, &destination, &flags,
                           &mask) != 4)
                        continue;
                route = (struct network){ vrrp_ip_v4((struct in_addr){ destination }),
                                          (unsigned)__builtin_popcount(mask) };
                if (flags & RTF_GATEWAY && route.prefix >= s->network.prefix)
                        compare_subnet(s, "the route to", route, interface);
        }
}

static void check_network(struct site *s) {
        const struct phase_ctx *ctx = s->preflight->ctx;
        const bool flannel = !addon_unwanted(ctx->config, "flannel");

        compare_servers(s, resolver_host_file(ctx->root), "nameserver", "the DNS server");
        compare_servers(s, "/etc/chrony/chrony.conf", "server", "the time server");
        compare_servers(s, "/etc/chrony.conf", "server", "the time server");
        for (size_t i = 0; i < ctx->config->time_servers.n; i++)
                compare_address(s, "the time server", ctx->config->time_servers.items[i]);
        if (is_offline_root(ctx->root))
                return;
        /* Another pod network may rely on static routes. A running one has its own interfaces and routes. */
        if (flannel || !s->preflight->again)
                compare_interfaces(s);
        if (flannel && !s->preflight->again)
                compare_routes(s);
}

void preflight_site_networks(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        struct site sites[] = {
                { .preflight = p,
                  .check = c,
                  .name = "pod",
                  .text = config->pod_subnet,
                  .option = "--pod-network-cidr" },
                { .preflight = p,
                  .check = c,
                  .name = "service",
                  .text = config->service_subnet,
                  .option = "--service-cidr" },
        };

        if ((p->rerun && !p->again) || config->allow_network_overlap)
                return;
        for (struct site *s = sites; s < sites + ARRAY_SIZE(sites); s++) {
                struct network networks[NETWORKS_MAX];
                const size_t n = s->text ? networks_parse(s->text, networks) : 0;

                for (size_t i = 0; i < n; i++) {
                        s->network = networks[i];
                        check_network(s);
                }
        }
}
