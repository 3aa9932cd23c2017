/* Resolution of the values that depend on this host: the interface in the VIP's network, and the node IP
 * on it. */
#include "agent/base/config/fields.h"
#include "agent/base/config/follow.h"
#include "agent/base/config/node_ip.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <ifaddrs.h>

struct names { /* "eth0, eth1", without duplicates */
        char text[256];
        unsigned n;
        const char *first;
};

/* Tells whether the address is in the network of the group's first VIP. A VIP itself does not count,
 * because it may be left over from an earlier run. */
static bool carries(const struct local_address *a, const struct vip_config *vip) {
        const struct vip_address *first = &vip->addresses[0];

        return !vrrp_ip_none(&a->ip) && !a->loopback && !config_is_vip(vip, &a->ip) &&
               vrrp_ip_same_network(&a->ip, &first->ip, first->prefix);
}

/* Accepts the label of the address in place of its interface. */
static bool is_on(const struct local_address *a, const char *interface) {
        return !strcmp(a->interface, interface) || !strcmp(a->label, interface);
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

static struct names carriers(const struct local_addresses *all, const struct vip_config *vip) {
        struct names names = { 0 };

        for (const struct local_address *a = all->v; a < all->v + all->n; a++)
                if (carries(a, vip))
                        add_name(&names, a->interface);
        return names;
}

static struct names every_interface(const struct local_addresses *all) {
        struct names names = { 0 };

        for (const struct local_address *a = all->v; a < all->v + all->n; a++)
                if (!a->loopback)
                        add_name(&names, a->interface);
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

static bool has_vip(const struct local_addresses *all, const struct vip_config *vip) {
        for (const struct local_address *a = all->v; a < all->v + all->n; a++)
                if (config_is_vip(vip, &a->ip))
                        return true;
        return false;
}

/* Lists the interfaces in the VIP's network. If the node IP is known and on one of them, lists only that. */
static struct names candidates(const struct local_addresses *all, const struct vip_config *vip) {
        struct names names = { 0 };

        for (const struct local_address *a = all->v; a < all->v + all->n; a++)
                if (carries(a, vip) && vrrp_ip_equal(&a->ip, &vip->self))
                        add_name(&names, a->interface);
        return names.n ? names : carriers(all, vip);
}

static int resolve_interface(struct vip_config *vip, const struct local_addresses *all, struct error *e) {
        struct names names = candidates(all, vip);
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

static int check_interface(const struct vip_config *vip, const struct local_addresses *all, struct error *e) {
        const struct vip_address *first = &vip->addresses[0];
        bool exists = false;

        for (const struct local_address *a = all->v; a < all->v + all->n; a++) {
                if (!is_on(a, vip->interface))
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

static bool is_better(const struct config *c, const struct vip_config *vip, const struct local_addresses *all,
                      const struct local_address *a, const struct local_address *b) {
        const struct vrrp_ip *first = &vip->addresses[0].ip;

        /* This master may hold Service addresses, and Linux lists the newest IPv6 address first. */
        if (node_ip_is_reserved(c, &a->ip) != node_ip_is_reserved(c, &b->ip))
                return node_ip_is_reserved(c, &b->ip);
        /* Only a cluster stores its choice. Other groups choose at each start, and their peers may expect the
         * first address without a label. */
        if (!c->cluster || vip != config_vip(c))
                return !strcmp(a->label, vip->interface) && strcmp(b->label, vip->interface) != 0;
        if (a->kind == b->kind && local_address_subnet_has(a, first) != local_address_subnet_has(b, first))
                return local_address_subnet_has(a, first);
        return node_ip_is_better(all, a, b);
}

/* Chooses the node IP unless it is known, and replaces a label in vip->interface with its interface. */
static int resolve_self(const struct config *c, struct vip_config *vip, const struct local_addresses *all,
                        struct error *e) {
        const struct local_address *best = NULL;
        bool known = !vrrp_ip_none(&vip->self);

        for (const struct local_address *a = all->v; a < all->v + all->n; a++) {
                if (!is_on(a, vip->interface) || !carries(a, vip))
                        continue;
                if (!best || (!known && is_better(c, vip, all, a, best)))
                        best = a;
        }
        if (!best)
                return 0;
        if (!known)
                vip->self = best->ip;
        return strcmp(vip->interface, best->interface) != 0 ? set(&vip->interface, best->interface, e) : 0;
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

/* Finds the prefix of a VIP that was given without one. It uses the prefix of a local address whose
 * network contains the VIP. */
static void resolve_prefix(const struct vip_config *vip, struct vip_address *a,
                           const struct local_addresses *all) {
        for (const struct local_address *i = all->v; i < all->v + all->n && config_prefix_unknown(a); i++) {
                if (config_is_vip(vip, &i->ip) || i->loopback ||
                    (vip->interface && !is_on(i, vip->interface)))
                        continue;
                if (local_address_subnet_has(i, &a->ip))
                        a->prefix = i->prefix;
        }
}

static int resolve_group(struct config *c, struct vip_config *v, const struct local_addresses *all,
                         struct error *e) {
        int k;

        for (size_t i = 0; i < v->n_addresses; i++)
                resolve_prefix(v, &v->addresses[i], all);
        if (v == config_vip(c) && c->advertise_address)
                (void)vrrp_ip_parse(c->advertise_address, &v->self);
        if ((k = resolve_interface(v, all, e)) < 0 || (k = check_interface(v, all, e)) < 0 ||
            (k = resolve_self(c, v, all, e)) < 0 || (k = check_shared_interface(c, v, e)) < 0)
                return k;
        if (v == config_vip(c) && !c->advertise_address && !vrrp_ip_none(&v->self) &&
            (k = set(&c->advertise_address, vrrp_ip_text(&v->self).v, e)) < 0)
                return k;
        if ((k = config_derive_local(c)) == -ENOMEM)
                error_set(e, EXIT_FAILED, "out of memory");
        return k;
}

static int resolve_groups(struct config *c, const struct local_addresses *all, struct error *e) {
        int k = 0;

        for (size_t i = 0; i < c->vips.n && k == 0; i++)
                k = resolve_group(c, &c->vips.items[i], all, e);
        return k;
}

/* kube-apiserver requires an address in the family of the first service network. */
static bool can_advertise(const struct config *c, const struct local_address *a) {
        int family = c->service_ip && strchr(c->service_ip, ':') ? AF_INET6 : AF_INET;

        return a->ip.family == family && a->up && !a->loopback && !vrrp_ip_link_local(&a->ip) &&
               a->kind < ADDRESS_TEMPORARY;
}

/* Without a VIP, nothing tells which network the cluster uses, so there must be only one candidate. */
static int resolve_only_address(struct config *c, const struct local_addresses *all, struct error *e) {
        struct names names = { 0 };
        char address[INET6_ADDRSTRLEN] = "";

        if (c->advertise_address || !c->cluster)
                return 0;
        for (const struct local_address *a = all->v; a < all->v + all->n; a++)
                if (can_advertise(c, a)) {
                        snprintf(address, sizeof address, "%s", vrrp_ip_text(&a->ip).v);
                        add_name(&names, address);
                }
        if (names.n == 1)
                return set(&c->advertise_address, address, e);
        return error_set(
                e, EXIT_INPUT,
                "failed to determine the node IP (candidates: %s). Set --apiserver-advertise-address",
                names.n ? names.text : "none");
}

static int listing_failed(int k, struct error *e) {
        return error_set(e, EXIT_FAILED, "failed to list the host's addresses: %s", strerror(-k));
}

int config_resolve_vip(struct config *c, struct vip_config *v, const struct local_addresses *all,
                       struct error *e) {
        return resolve_group(c, v, all, e);
}

int config_resolve_from(struct config *c, const struct ifaddrs *addresses, struct error *e) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };
        int k = local_addresses_from(addresses, &all);

        if (k < 0)
                return listing_failed(k, e);
        k = c->vips.n ? resolve_groups(c, &all, e) : resolve_only_address(c, &all, e);
        if (k == 0 && (k = config_derive_local(c)) == -ENOMEM)
                error_set(e, EXIT_FAILED, "out of memory");
        return k;
}

int config_resolve(struct config *c, struct error *e) {
        struct ifaddrs *all = NULL;
        int k;

        if (getifaddrs(&all) < 0)
                return listing_failed(-errno, e);
        config_follow_node_ips(c);
        k = config_resolve_from(c, all, e);
        freeifaddrs(all);
        return k;
}
