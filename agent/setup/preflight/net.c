#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/node_ip.h"
#include "agent/failover/services/availability.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/addon.h"
#include "vrrp/link/neighbour.h"
#include "vrrp/link/port.h"
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netdb.h>

/* Three default advertisement intervals of other vendors' routers take 3 s, but triarch and most other
 * routers advertise at least once per second. */
enum { PROBE_MS = 1000, LISTEN_MS = 1500 };

/* Binds as a server would, so that sockets of an earlier server in TIME_WAIT do not count as a conflict. */
static int try_bind(int type, const void *address, socklen_t size) {
        const struct sockaddr *sa = address;
        CLEANUP(closep) int fd = socket(sa->sa_family, type | SOCK_CLOEXEC, 0);

        if (fd < 0)
                return -errno;
        if (sa->sa_family == AF_INET6)
                setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int));
        if (type == SOCK_STREAM)
                setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
        return bind(fd, sa, size) < 0 || (type == SOCK_STREAM && listen(fd, 1) < 0) ? -errno : 0;
}

/* Tests the port on all IPv4 and IPv6 addresses, or only on IPv4 if the kernel has no IPv6. */
static int try_any(int type, uint16_t port) {
        const struct sockaddr_in6 both = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
        const struct sockaddr_in ipv4 = { .sin_family = AF_INET, .sin_port = htons(port) };
        int r = try_bind(type, &both, sizeof both);

        return r == 0 || r == -EADDRINUSE ? r : try_bind(type, &ipv4, sizeof ipv4);
}

int preflight_try_listen(uint16_t port, struct in_addr address) {
        const struct sockaddr_in sa = { .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = address };

        if (address.s_addr == INADDR_ANY)
                return try_any(SOCK_STREAM, port);
        return try_bind(SOCK_STREAM, &sa, sizeof sa);
}

int preflight_try_datagrams(uint16_t port) {
        return try_any(SOCK_DGRAM, port);
}

static void report_port(struct preflight *p, const struct preflight_check *c, const char *kind, unsigned port,
                        const char *purpose, int r) {
        char name[96];

        snprintf(name, sizeof name, "%s-%u", c->name, port);
        if (r == -EADDRINUSE)
                preflight_add(p, c->level, name, "%s %u is in use, but is required for %s", kind, port,
                              purpose);
        else
                preflight_add(p, c->level, name, "failed to bind %s %u, which is required for %s: %s", kind,
                              port, purpose, strerror(-r));
}

static void check_port(struct preflight *p, const struct preflight_check *c, unsigned port,
                       struct in_addr address, const char *purpose) {
        int r = p->rerun ? 0 : preflight_try_listen((uint16_t)port, address);

        if (r < 0)
                report_port(p, c, "port", port, purpose, r);
}

void preflight_port(struct preflight *p, const struct preflight_check *c) {
        bool etcd = c->port == PORT_ETCD_CLIENTS || c->port == PORT_ETCD_MEMBERS;

        if (!etcd || !p->ctx->config->etcd_external.endpoints.n)
                check_port(p, c, c->port, (struct in_addr){ INADDR_ANY }, c->arg);
}

void preflight_api_port(struct preflight *p, const struct preflight_check *c) {
        check_port(p, c, p->ctx->config->bind_port, (struct in_addr){ INADDR_ANY }, "kube-apiserver");
}

void preflight_enroll_port(struct preflight *p, const struct preflight_check *c) {
        check_port(p, c, p->ctx->config->enroll_port, (struct in_addr){ INADDR_ANY }, "enrollment");
}

void preflight_metrics_port(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;

        check_port(p, c, config->metrics_port,
                   (struct in_addr){ htonl(config->metrics_family ? INADDR_ANY : INADDR_LOOPBACK) },
                   "the agent's metrics");
}

void preflight_flannel_ports(struct preflight *p, const struct preflight_check *c) {
        if (!addon_unwanted(p->ctx->config, "flannel"))
                check_port(p, c, PORT_FLANNEL_HEALTHZ, (struct in_addr){ INADDR_ANY },
                           "flannel. This node has no pod network until you free the port");
        if (!addon_unwanted(p->ctx->config, ADDON_POLICIES))
                check_port(p, c, PORT_POLICIES_METRICS, (struct in_addr){ htonl(INADDR_LOOPBACK) },
                           "kube-network-policies, whose liveness probe would reach the other program");
}

void preflight_sealed_port(struct preflight *p, const struct preflight_check *c) {
        const struct vip_config *v = config_vip(p->ctx->config);
        int r = v && v->transport == VIP_TRANSPORT_SEALED && !p->rerun ? preflight_try_datagrams(v->port) : 0;

        if (r < 0)
                report_port(p, c, "UDP port", v->port, "the authenticated VIP transport", r);
}

/* Returns true if `test` accepts an address of the VIP's family on the interface (NULL: any interface).
 * `seen` receives the last address tested, for the error message. */
static bool interface_has(const char *interface, const struct vip_config *vip,
                          bool (*test)(const struct vip_config *vip, const struct vrrp_ip *a),
                          struct vrrp_ip_text *seen) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };
        bool found = false;

        if (local_addresses_read(&all) < 0)
                return false;
        for (size_t i = 0; i < all.n && !found; i++) {
                const struct local_address *a = &all.v[i];

                if (a->ip.family != vip->addresses[0].ip.family ||
                    (interface && strcmp(a->interface, interface) != 0))
                        continue;
                *seen = vrrp_ip_text(&a->ip);
                found = test(vip, &a->ip);
        }
        return found;
}

static bool carries_network(const struct vip_config *vip, const struct vrrp_ip *a) {
        const struct vip_address *first = &vip->addresses[0];

        return !vrrp_ip_equal(a, &first->ip) && vrrp_ip_same_network(a, &first->ip, first->prefix);
}

void preflight_vip_interface(struct preflight *p, const struct preflight_check *c) {
        const struct vip_config *vip = config_vip(p->ctx->config);
        struct vrrp_ip_text seen = { "none" };
        struct vrrp_ip_text address;

        if (!vip)
                return;
        address = vrrp_ip_text(&vip->addresses[0].ip);
        if (!vip->interface)
                preflight_add(p, c->level, c->name,
                              "no interface of this machine has an address in the network of %s/%u",
                              address.v, vip->addresses[0].prefix);
        else if (!if_nametoindex(vip->interface))
                preflight_add(p, c->level, c->name,
                              "interface %s, which is configured for the VIP %s, does not exist",
                              vip->interface, address.v);
        else if (!interface_has(vip->interface, vip, carries_network, &seen))
                preflight_add(p, c->level, c->name,
                              "the interface %s has no address in the network of %s/%u (it has %s)",
                              vip->interface, address.v, vip->addresses[0].prefix, seen.v);
}

struct running_check {
        struct preflight *preflight;
        const struct preflight_check *check;
};

static void add_finding(void *userdata, const char *text) {
        const struct running_check *x = userdata;

        preflight_add(x->preflight, x->check->level, x->check->name, "%s", text);
}

void preflight_vip_subnet(struct preflight *p, const struct preflight_check *c) {
        if (!p->ctx->worker) /* a worker may be behind a router */
                node_subnet_warnings(p->ctx->config, add_finding, &(struct running_check){ p, c });
}

void preflight_node_ip(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const struct node_ip_use use = { .address = config->advertise_address,
                                         .config = config,
                                         .master = !p->ctx->worker };

        node_ip_warnings(&use, add_finding, &(struct running_check){ p, c });
}

static bool is_the_vip(const struct vip_config *vip, const struct vrrp_ip *a) {
        return vrrp_ip_equal(a, &vip->addresses[0].ip);
}

static bool has_interface(const struct vip_config *v) {
        return v && v->interface && if_nametoindex(v->interface);
}

/* Checks that the VIP is unused. Local addresses do not answer this host's own probe, so they are checked
 * first. A missing interface is already reported by VIPInterface. */
void preflight_vip(struct preflight *p, const struct preflight_check *c) {
        const struct vip_config *vip = config_vip(p->ctx->config);
        struct vrrp_ip_text seen;
        struct vrrp_ip_text address;
        uint8_t mac[6];
        int r;

        if (p->rerun || !has_interface(vip))
                return;
        address = vrrp_ip_text(&vip->addresses[0].ip);
        if (interface_has(NULL, vip, is_the_vip, &seen))
                preflight_add(p, c->level, c->name,
                              "the VIP %s is already assigned to this machine. Remove it, and check whether "
                              "another VRRP daemon is running",
                              address.v);
        else if ((r = vrrp_neighbour_probe(vip->interface, &vip->addresses[0].ip, PROBE_MS, mac)) > 0)
                preflight_add(p, c->level, c->name,
                              "the VIP %s is already in use by %02x:%02x:%02x:%02x:%02x:%02x on %s",
                              address.v, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], vip->interface);
        else if (r < 0)
                preflight_add(p, c->level, c->name, "failed to check whether the VIP %s is in use on %s: %s",
                              address.v, vip->interface, strerror(-r));
}

void preflight_listen(struct preflight *p) {
        const struct vip_config *vip = config_vip(p->ctx->config);
        int r;

        if (p->rerun || !has_interface(vip))
                return;
        p->vrid_since_us = monotonic_us();
        if ((r = vrrp_port_listen(vip->interface, vip->addresses[0].ip.family, vip->vrid, &p->vrid_fd)) < 0)
                p->vrid_fd = r;
}

void preflight_vrid(struct preflight *p, const struct preflight_check *c) {
        const struct vip_config *vip = config_vip(p->ctx->config);
        int64_t left_ms = LISTEN_MS - (monotonic_us() - p->vrid_since_us) / 1000;
        struct vrrp_ip who;
        int r = p->vrid_fd;

        if (p->rerun || !has_interface(vip))
                return;
        if (r >= 0)
                r = vrrp_port_wait_advert(p->vrid_fd, left_ms > 0 ? (unsigned)left_ms : 0, &who);
        if (r > 0)
                preflight_add(p, c->level, c->name,
                              "the virtual router ID %u is already in use on %s by %s. Choose a different "
                              "virtualRouterID",
                              vip->vrid, vip->interface, vrrp_ip_text(&who).v);
        else if (r < 0)
                preflight_add(p, PREFLIGHT_WARNING, c->name,
                              "failed to check whether the virtual router ID %u is in use on %s: %s",
                              vip->vrid, vip->interface, strerror(-r));
}

/* Checks that controlPlaneEndpoint resolves to the VIP, because kubeconfigs, kubelets and kube-proxy
 * connect to that name. If the name does not resolve at all, the phase host adds it to /etc/hosts. */
void preflight_endpoint(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        const struct vip_config *v = config_vip(config);
        struct addrinfo *list = NULL;
        struct vrrp_ip ip;

        /* A worker knows only one VIP, and an adopted master may always have had a proxy in front of it. */
        if (p->again && (p->ctx->worker || !managed_noted("", "file", HOST_SYSCTL_FILE)))
                return;
        if (!v || !config->endpoint_host || vrrp_ip_parse(config->endpoint_host, &ip) == 0 ||
            getaddrinfo(config->endpoint_host, NULL, &hints, &list) != 0)
                return;
        for (const struct addrinfo *a = list; a; a = a->ai_next) {
                struct sockaddr_storage sa = { 0 };

                memcpy(&sa, a->ai_addr, a->ai_addrlen);
                ip = vrrp_ip_of_sockaddr(&sa);
                if (vrrp_ip_none(&ip) || config_is_vip(v, &ip))
                        continue;
                preflight_add(p, c->level, c->name,
                              "%s (controlPlaneEndpoint) resolves to %s, not to the VIP %s, so clients would "
                              "not connect to the VIP. Correct DNS or /etc/hosts, or ignore this check if "
                              "your own proxy forwards that address to the VIP",
                              config->endpoint_host, vrrp_ip_text(&ip).v,
                              vrrp_ip_text(&v->addresses[0].ip).v);
                break;
        }
        freeaddrinfo(list);
}

/* ---- serviceAddresses ---- */

struct run {
        struct preflight *p;
        const struct preflight_check *check;
};

static void add_pool_finding(void *userdata, bool error, const char *text) {
        const struct run *r = userdata;

        preflight_add(r->p, error ? r->check->level : PREFLIGHT_WARNING, r->check->name, "%s", text);
}

void preflight_pool_library(struct preflight *p, const struct preflight_check *c) {
        struct run run = { p, c };

        if (p->ctx->config->pool.n > 0 && !p->ctx->worker && !p->ctx->config->witness)
                pool_check_machine(&(struct pool_findings){ add_pool_finding, &run });
}

void preflight_pool(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const struct vip_config *vip = config_vip(config);
        struct run run = { p, c };

        if (!p->rerun && vip && vip->interface && if_nametoindex(vip->interface))
                pool_check_network(vip, &(struct pool){ 0 }, &config->pool,
                                   &(struct pool_findings){ add_pool_finding, &run });
}
