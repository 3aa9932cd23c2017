/* Resolution of the values that depend on this host: the interface in the VIP's network, and the node IP
 * on it. */
#include "agent/base/config/fields.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>

struct names { /* "eth0, eth1", without duplicates */
        char text[256];
        unsigned n;
        const char *first;
};

static struct vrrp_ip ip_of(const struct ifaddrs *a) {
        struct sockaddr_storage sa = { 0 };

        if (!a->ifa_addr || (a->ifa_addr->sa_family != AF_INET && a->ifa_addr->sa_family != AF_INET6))
                return (struct vrrp_ip){ 0 };
        memcpy(&sa, a->ifa_addr,
               a->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
        return vrrp_ip_of_sockaddr(&sa);
}

static bool is_ipv4(const struct ifaddrs *a) {
        return a->ifa_addr && a->ifa_addr->sa_family == AF_INET && !(a->ifa_flags & IFF_LOOPBACK);
}

/* Tells whether the address is in the network of the group's first VIP. A VIP itself does not count,
 * because it may be left over from an earlier run. */
static bool carries(const struct ifaddrs *a, const struct vip_config *vip) {
        const struct vip_address *first = &vip->addresses[0];
        struct vrrp_ip ip = ip_of(a);

        return !vrrp_ip_none(&ip) && !(a->ifa_flags & IFF_LOOPBACK) && !config_is_vip(vip, &ip) &&
               vrrp_ip_same_network(&ip, &first->ip, first->prefix);
}

static void add_name(struct names *names, const char *name) {
        size_t size = strlen(name);

        for (const char *p = strstr(names->text, name); p; p = strstr(p + 1, name))
                if ((p == names->text || p[-1] == ' ') && (p[size] == ',' || !p[size]))
                        return;
        if (!names->n++)
                names->first = name;
        text_append(names->text, sizeof names->text, "%s%s", *names->text ? ", " : "", name);
}

static struct names carriers(const struct ifaddrs *all, const struct vip_config *vip) {
        struct names names = { 0 };

        for (const struct ifaddrs *a = all; a; a = a->ifa_next)
                if (carries(a, vip))
                        add_name(&names, a->ifa_name);
        return names;
}

static struct names every_interface(const struct ifaddrs *all) {
        struct names names = { 0 };

        for (const struct ifaddrs *a = all; a; a = a->ifa_next)
                if (!(a->ifa_flags & IFF_LOOPBACK))
                        add_name(&names, a->ifa_name);
        return names;
}

static int set(char **target, const char *value, struct error *e) {
        char *copy = strdup(value);

        if (!copy) {
                error_set(e, EXIT_FAILED, "out of memory");
                return -ENOMEM;
        }
        free(*target);
        *target = copy;
        return 0;
}

static bool has_vip(const struct ifaddrs *all, const struct vip_config *vip) {
        for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
                struct vrrp_ip ip = ip_of(a);

                if (config_is_vip(vip, &ip))
                        return true;
        }
        return false;
}

static int resolve_interface(struct vip_config *vip, const struct ifaddrs *all, struct error *e) {
        struct names names = carriers(all, vip);
        const struct vip_address *first = &vip->addresses[0];

        if (vip->interface)
                return 0;
        if (!names.n)
                return error_set(e, EXIT_INPUT,
                                 "no interface has an address in the VIP's network %s/%u%s (interfaces: %s). "
                                 "Give this machine an address in that network, or correct the VIP",
                                 vrrp_ip_text(&first->ip).v, first->prefix,
                                 has_vip(all, vip) ? " besides the VIP itself" : "",
                                 every_interface(all).text);
        if (names.n > 1)
                return error_set(e, EXIT_INPUT,
                                 "several interfaces have an address in the VIP's network %s/%u: %s. Choose "
                                 "one with --interface or vip.interface",
                                 vrrp_ip_text(&first->ip).v, first->prefix, names.text);
        return set(&vip->interface, names.first, e);
}

static int check_interface(const struct vip_config *vip, const struct ifaddrs *all, struct error *e) {
        const struct vip_address *first = &vip->addresses[0];
        bool exists = false;

        for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
                if (strcmp(a->ifa_name, vip->interface) != 0)
                        continue;
                if (carries(a, vip))
                        return 0;
                exists = true;
        }
        if (!exists)
                return error_set(e, EXIT_INPUT, "interface \"%s\" does not exist. Available interfaces: %s",
                                 vip->interface, every_interface(all).text);
        return error_set(
                e, EXIT_INPUT,
                "interface \"%s\" has no node IP in the VIP's network %s/%u. Interfaces that have one: %s",
                vip->interface, vrrp_ip_text(&first->ip).v, first->prefix,
                carriers(all, vip).n ? carriers(all, vip).text : "none");
}

/* Prefers an address outside the pool: this master may hold Service addresses, and Linux lists the newest
 * IPv6 address first. */
static void resolve_self(struct vip_config *vip, const struct pool *pool, const struct ifaddrs *all) {
        if (!vrrp_ip_none(&vip->self))
                return;
        for (const struct ifaddrs *a = all; a; a = a->ifa_next)
                if (!strcmp(a->ifa_name, vip->interface) && carries(a, vip) &&
                    (vrrp_ip_none(&vip->self) || pool_find(pool, &vip->self) >= 0))
                        vip->self = ip_of(a);
}

/* Checks for conflicts between groups that share an interface, which is known only after resolution. */
static int check_shared_interface(const struct config *c, const struct vip_config *v, struct error *e) {
        for (size_t i = 0; i < c->vips.n; i++) {
                const struct vip_config *o = &c->vips.items[i];
                const char *conflict = o != v && o->interface ? config_conflict(o, v) : NULL;

                if (conflict)
                        return error_set(e, EXIT_INPUT, "%s and %s are both on interface \"%s\": %s",
                                         vrrp_ip_text(&o->addresses[0].ip).v,
                                         vrrp_ip_text(&v->addresses[0].ip).v, v->interface, conflict);
        }
        return 0;
}

static uint8_t prefix_of(const struct sockaddr *mask) {
        struct sockaddr_storage sa = { 0 };
        struct vrrp_ip ip;
        uint8_t n = 0;

        memcpy(&sa, mask,
               mask->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
        ip = vrrp_ip_of_sockaddr(&sa);
        while (n < vrrp_ip_bits(&ip) && ip.b[n / 8] >> (7 - n % 8) & 1U)
                n++;
        return n;
}

/* Finds the prefix of a VIP that was given without one. It uses the prefix of a local address whose
 * network contains the VIP. */
static void resolve_prefix(const struct vip_config *vip, struct vip_address *a, const struct ifaddrs *all) {
        for (const struct ifaddrs *i = all; i && config_prefix_unknown(a); i = i->ifa_next) {
                struct vrrp_ip ip = ip_of(i);
                uint8_t prefix;

                if (vrrp_ip_none(&ip) || ip.family != a->ip.family || !i->ifa_netmask ||
                    config_is_vip(vip, &ip) || i->ifa_flags & IFF_LOOPBACK ||
                    (vip->interface && strcmp(vip->interface, i->ifa_name) != 0))
                        continue;
                prefix = prefix_of(i->ifa_netmask);
                if (prefix && vrrp_ip_same_network(&ip, &a->ip, prefix))
                        a->prefix = prefix;
        }
}

int config_resolve_vip(struct config *c, struct vip_config *v, const struct ifaddrs *all, struct error *e) {
        int k;

        for (size_t i = 0; i < v->n_addresses; i++)
                resolve_prefix(v, &v->addresses[i], all);
        if ((k = resolve_interface(v, all, e)) < 0 || (k = check_interface(v, all, e)) < 0 ||
            (k = check_shared_interface(c, v, e)) < 0)
                return k;
        if (v == config_vip(c) && c->advertise_address)
                (void)vrrp_ip_parse(c->advertise_address, &v->self);
        resolve_self(v, &c->pool, all);
        if (v == config_vip(c) && !c->advertise_address && !vrrp_ip_none(&v->self) &&
            (k = set(&c->advertise_address, vrrp_ip_text(&v->self).v, e)) < 0)
                return k;
        if ((k = config_derive_local(c)) == -ENOMEM)
                error_set(e, EXIT_FAILED, "out of memory");
        return k;
}

static int resolve_groups(struct config *c, const struct ifaddrs *all, struct error *e) {
        int k = 0;

        for (size_t i = 0; i < c->vips.n && k == 0; i++)
                k = config_resolve_vip(c, &c->vips.items[i], all, e);
        return k;
}

/* Without a VIP, uses the host's only IPv4 address as the advertise address. */
static int resolve_only_address(struct config *c, const struct ifaddrs *all, struct error *e) {
        struct names names = { 0 };
        char address[INET6_ADDRSTRLEN] = "";

        if (c->advertise_address || !c->cluster)
                return 0;
        for (const struct ifaddrs *a = all; a; a = a->ifa_next)
                if (is_ipv4(a) && a->ifa_flags & IFF_UP) {
                        struct vrrp_ip ip = ip_of(a);

                        snprintf(address, sizeof address, "%s", vrrp_ip_text(&ip).v);
                        add_name(&names, address);
                }
        if (names.n == 1)
                return set(&c->advertise_address, address, e);
        return error_set(
                e, EXIT_INPUT,
                "failed to determine the node IP (candidates: %s). Set --apiserver-advertise-address",
                names.n ? names.text : "none");
}

int config_resolve_from(struct config *c, const struct ifaddrs *addresses, struct error *e) {
        int k;

        k = c->vips.n ? resolve_groups(c, addresses, e) : resolve_only_address(c, addresses, e);
        if (k == 0 && (k = config_derive_local(c)) == -ENOMEM)
                error_set(e, EXIT_FAILED, "out of memory");
        return k;
}

int config_resolve(struct config *c, struct error *e) {
        struct ifaddrs *all = NULL;
        int k;

        if (getifaddrs(&all) < 0)
                return error_set(e, EXIT_FAILED, "failed to list the host's addresses: %s", strerror(errno));
        k = config_resolve_from(c, all, e);
        freeifaddrs(all);
        return k;
}
