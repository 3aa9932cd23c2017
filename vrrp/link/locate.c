#include "vrrp/link/locate.h"
#include "agent/base/util/macros.h"

enum { COPIES_MAX = 8, NESTING_MAX = 8 };

static bool in_network(const struct vrrp_attachment *a, const struct vrrp_ip *ip, uint8_t prefix) {
        return vrrp_ip_same_network(ip, &a->vip, a->prefix < vrrp_ip_bits(&a->vip) ? a->prefix : prefix);
}

struct vrrp_ip vrrp_attachment_address(const struct vrrp_attachment *a, const struct vrrp_interface *i) {
        struct vrrp_ip other = { 0 };

        if (!i->running || i->port_of)
                return other;
        for (size_t k = 0; k < i->n_addresses; k++) {
                const struct vrrp_found *f = &i->addresses[k];

                if (f->unusable)
                        continue;
                if (vrrp_ip_equal(&f->address, &a->node_ip))
                        return f->address;
                if (f->ours || vrrp_ip_equal(&f->address, &a->vip))
                        continue;
                if (!a->fixed && vrrp_ip_none(&other) && in_network(a, &f->address, f->prefix))
                        other = f->address;
        }
        return other;
}

static bool is_attached(const struct vrrp_attachment *a, const struct vrrp_interface *i) {
        struct vrrp_ip ip = vrrp_attachment_address(a, i);

        return !vrrp_ip_none(&ip);
}

/* Checks whether the VIP can move to the interface. A new bridge counts as running before it has a port.
 * Plain VRRP would receive nothing there, and become a second owner. */
static bool is_suitable(struct vrrp_netlink *n, const struct vrrp_attachment *a,
                        const struct vrrp_interface *i) {
        return is_attached(a, i) && !i->no_arp && (!i->bridge || vrrp_netlink_has_port(n, i->ifindex));
}

static bool scan_index(struct vrrp_netlink *n, unsigned ifindex, char ret_name[IF_NAMESIZE],
                       struct vrrp_interface *ret) {
        return if_indextoname(ifindex, ret_name) && vrrp_netlink_scan(n, ret_name, ret) == 0;
}

/* Finds the bridge or bond above a port. It is on the port's LAN, so the node IP need not be known. */
static bool find_above(struct vrrp_netlink *n, const struct vrrp_attachment *a, unsigned port_of,
                       char ret[IF_NAMESIZE]) {
        CLEANUP(vrrp_interface_done) struct vrrp_interface i = { .port_of = port_of };

        for (unsigned depth = 0; i.port_of && depth < NESTING_MAX; depth++)
                if (!scan_index(n, i.port_of, ret, &i))
                        return false;
        return is_suitable(n, a, &i);
}

static bool find_by_address(struct vrrp_netlink *n, const struct vrrp_attachment *a, char ret[IF_NAMESIZE]) {
        CLEANUP(vrrp_interface_done) struct vrrp_interface i = { 0 };
        struct vrrp_nl_address copies[COPIES_MAX];
        unsigned found = 0;
        size_t n_copies;

        /* The same link-local address may be in use on an unrelated LAN. */
        if (vrrp_ip_none(&a->node_ip) || vrrp_ip_link_local(&a->node_ip))
                return false;
        n_copies = vrrp_address_find(&a->node_ip, copies, ARRAY_SIZE(copies));
        for (const struct vrrp_nl_address *c = copies; c < copies + n_copies; c++) {
                char name[IF_NAMESIZE];

                /* Network plugins put a copy with the full prefix length on their internal interfaces. */
                if (c->prefix == vrrp_ip_bits(&c->address) || !in_network(a, &c->address, c->prefix))
                        continue;
                if (!scan_index(n, c->ifindex, name, &i) || !is_suitable(n, a, &i))
                        continue;
                if (found && found != c->ifindex)
                        return false;
                found = c->ifindex;
                memcpy(ret, name, sizeof name);
        }
        return found != 0;
}

bool vrrp_locate(const struct vrrp_attachment *a, const char *current, char ret[IF_NAMESIZE]) {
        CLEANUP(vrrp_interface_done) struct vrrp_interface i = { 0 };
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };

        if (vrrp_netlink_open(&n) < 0)
                return false;
        if (current && vrrp_netlink_scan(&n, current, &i) < 0)
                return false;
        if (is_attached(a, &i))
                return false;
        if (!find_above(&n, a, i.port_of, ret) && !find_by_address(&n, a, ret))
                return false;
        return !current || strcmp(current, ret) != 0; /* the node IP may just have returned */
}
