/* The explanations of why a router cannot hold its VIPs. They are short, because the health exchange
 * carries at most 159 characters of a reason. */
#include "agent/base/util/text.h"
#include "vrrp/router/group_priv.h"

static void explain_interface(const struct vrrp_router *r, char *out, size_t size) {
        const struct vrrp_interface *now = &r->link->now;
        const char *name = r->link->name;
        char above[IF_NAMESIZE];

        if (now->ifindex == 0)
                text_append(out, size,
                            "interface %s was removed or renamed. Bring up an interface with the node IP, or "
                            "correct vip.interface",
                            name);
        else if (!now->running)
                text_append(out, size, "link is down on %s. Set the interface up, and check its cable", name);
        else if (now->port_of)
                text_append(out, size,
                            "%s is a port of %s. Move the node IP to the bridge or bond, and set that up",
                            name, if_indextoname(now->port_of, above) ? above : "another interface");
}

static bool needs_ipv6(const struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips && !r->p.witness; i++)
                if (r->p.vips[i].family == AF_INET6)
                        return true;
        return false;
}

static void explain_ipv6(const struct vrrp_router *r, char *out, size_t size) {
        const struct vrrp_link *l = r->link;

        for (size_t i = 0; i < l->now.n_addresses; i++)
                if (l->now.addresses[i].address.family == AF_INET6)
                        return;
        if (needs_ipv6(r) && vrrp_neighbour_ipv6_disabled(l->name))
                text_append(
                        out, size,
                        "IPv6 is disabled on %s. Set its sysctl disable_ipv6 to 0, and its MTU to at least "
                        "1280",
                        l->name);
}

static void explain_node_ip(const struct vrrp_router *r, char *out, size_t size) {
        struct vrrp_ip self = r->usable ? r->self : vrrp_router_self(r, &r->link->now);

        if (!vrrp_ip_none(&self))
                return;
        if (vrrp_router_wants_link_local(r))
                text_append(out, size, "%s has no usable link-local IPv6 address, which VRRP needs. Add one",
                            r->link->name);
        else if (vrrp_ip_none(&r->p.self))
                text_append(out, size, "%s has no node IP. Give it an address in the VIP's network",
                            r->link->name);
        else
                text_append(
                        out, size,
                        "%s has no node IP %s. Put that address on exactly one interface that reaches the "
                        "other nodes",
                        r->link->name, vrrp_ip_text(&r->p.self).v);
}

static void explain_sockets(const struct vrrp_router *r, char *out, size_t size) {
        int error = r->p.sealed ? vrrp_sealed_error(r->p.sealed) : 0;

        if (error == 0 && !r->usable)
                error = r->open_error;
        if (error < 0)
                text_append(out, size,
                            "failed to open sockets on %s: %s. Check its routes, and that no other program "
                            "uses vip.port%s",
                            r->link->name, strerror(-error), r->p.virtual_mac ? " or the virtual MAC" : "");
}

static void explain_vips(const struct vrrp_router *r, char *out, size_t size) {
        if (r->p.witness)
                return;
        if (!r->privileged)
                text_append(out, size, "the agent may not add addresses to %s. Give it CAP_NET_ADMIN",
                            r->link->name);
        else if (vrrp_router_is_taken(r))
                text_append(out, size, "another program has added the VIP to %s. Remove that address",
                            r->link->name);
        else if (r->refused)
                text_append(out, size,
                            "the VIP could not be added to %s, and the agent waits before it retries. See "
                            "`journalctl -u triarch-agent`",
                            r->carrier->name);
}

bool vrrp_router_obstacle(const struct vrrp_router *r, char *out, size_t size) {
        /* A cause comes before its effects. */
        static void (*const explain[])(const struct vrrp_router *, char *, size_t) = {
                explain_interface, explain_ipv6, explain_node_ip, explain_sockets, explain_vips,
        };

        *out = '\0';
        if (*r->move_to || !r->link->scanned) /* nothing is known about its new interface yet */
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(explain) && !*out; i++)
                explain[i](r, out, size);
        return *out != '\0';
}
