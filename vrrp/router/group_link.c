#include "vrrp/router/group_priv.h"

#include <errno.h>

enum { SELF_MISSING_US = 2000000 };

/* Checks whether an address is the VIP of any router. A link-local address counts only on the same link. */
static bool is_any_vip(const struct vrrp_router *self, const struct vrrp_ip *a) {
        for (const struct vrrp_router *r = self->host->routers; r; r = r->next)
                for (size_t i = 0; i < r->p.n_vips; i++)
                        if (vrrp_ip_equal(&r->p.vips[i], a) &&
                            (!vrrp_ip_link_local(a) || r->link == self->link))
                                return true;
        return false;
}

/* IPv6 advertisements use the link-local address (RFC 9568 sections 5.1.2.1 and 7.2), unless their
 * destinations are not link-local. */
bool vrrp_router_wants_link_local(const struct vrrp_router *r) {
        return r->p.transport == VRRP_TRANSPORT_IP && r->p.vips[0].family == AF_INET6 &&
               (r->p.n_peers == 0 || vrrp_ip_link_local(&r->p.peers[0]));
}

/* Rates an address as the node IP, from 0 (unusable) to 3 (the VIP is in its network). A secondary address
 * rates low, because it may be another program's VIP. It is still usable: if a VIP was added first, the
 * node IP is the secondary address. */
static int fitness(const struct vrrp_router *r, const struct vrrp_found *f) {
        const struct vrrp_ip *vip = &r->p.vips[0];

        if (f->unusable || is_any_vip(r, &f->address))
                return 0;
        if (!vrrp_ip_none(&r->p.self) && (!vrrp_router_wants_link_local(r) || vrrp_ip_link_local(&r->p.self)))
                return vrrp_ip_equal(&f->address, &r->p.self) ? 3 : 0;
        if (f->address.family != vip->family || f->ours ||
            (f->address.family == AF_INET6 &&
             vrrp_ip_link_local(&f->address) != vrrp_router_wants_link_local(r)))
                return 0;
        if (f->secondary)
                return 1;
        return vrrp_router_wants_link_local(r) || vrrp_ip_same_network(&f->address, vip, f->prefix) ? 3 : 2;
}

struct vrrp_ip vrrp_router_self(const struct vrrp_router *r, const struct vrrp_interface *i) {
        struct vrrp_ip best = { 0 };
        int found = 0;

        for (size_t k = 0; k < i->n_addresses; k++) {
                int fits = fitness(r, &i->addresses[k]);

                if (fits > found) {
                        found = fits;
                        best = i->addresses[k].address;
                }
        }
        return best;
}

static const char no_address[] = "the interface has no primary address";

static const char *why_unusable(const struct vrrp_router *r, const struct vrrp_interface *now) {
        struct vrrp_ip self = vrrp_router_self(r, now);

        if (now->ifindex == 0)
                return "the interface was removed";
        if (!now->running)
                return "link down";
        if (now->port_of) /* it can still send, but receives nothing */
                return "the interface became a port of a bridge or bond";
        if (vrrp_ip_none(&self))
                return no_address;
        if (r->usable && now->ifindex != r->link->now.ifindex)
                return "the interface was replaced";
        return NULL;
}

/* Checks whether the grace period for a missing node IP is still running. A network manager that
 * reconfigures the interface removes all addresses and adds them again. If that takes too long, a lease
 * expires by itself. With election priority, the other routers wait for three intervals. */
static bool in_grace_period(struct vrrp_router *r) {
        uint64_t now = vrrp_now_us();

        if (r->self_until_us == VRRP_NEVER)
                r->self_until_us = now + (r->p.election == VRRP_ELECTION_MAJORITY ? SELF_MISSING_US
                                                                                  : 2 * r->p.interval_us);
        return now < r->self_until_us;
}

/* Leaves the election and removes the VIPs. Returns 0, or a negative errno if one may remain. */
static int leave(struct vrrp_router *r, const char *reason) {
        int k;

        r->usable = false;
        r->self_until_us = VRRP_NEVER;
        if (r->started)
                r->election->link(r, false, reason);
        k = vrrp_router_release(r);
        vrrp_router_schedule(r);
        return k;
}

bool vrrp_router_leave_if_unusable(struct vrrp_router *r, const struct vrrp_interface *now) {
        const char *reason = r->usable ? why_unusable(r, now) : NULL;

        if (reason == no_address && in_grace_period(r))
                return false;
        r->self_until_us = VRRP_NEVER;
        if (!reason)
                return false;
        leave(r, reason);
        return true;
}

static int open_carrier(struct vrrp_router *r) {
        struct vrrp_link *carrier;
        int k;

        if (!r->p.virtual_mac)
                return 0;
        k = vrrp_vmac_create(r->link->now.ifindex, r->p.vips[0].family, r->p.vrid, &r->vmac);
        if (k == -ELOOP) {
                vrrp_router_notice(r, VRRP_NOTICE_SOCKET, &r->p.vips[0],
                                   "cannot use a virtual MAC, because %s is itself a macvlan. The VIP uses "
                                   "the MAC address of the interface",
                                   r->link->name);
                return 0;
        }
        if (k < 0 || (k = vrrp_link_get(r->host, r->vmac.name, &carrier)) < 0)
                return k;
        if (r->vmac.ra_error < 0)
                vrrp_router_notice(r, VRRP_NOTICE_SOCKET, &r->p.vips[0],
                                   "failed to write the IPv6 settings of %s: %s. It accepts router "
                                   "advertisements, and accepts IPv6 packets even on a backup",
                                   r->vmac.name, strerror(-r->vmac.ra_error));
        vrrp_link_put(r->carrier);
        r->carrier = carrier;
        r->ipv6 = false;
        return 0;
}

int vrrp_router_open(struct vrrp_router *r) {
        int k;

        if ((k = open_carrier(r)) < 0 ||
            (k = r->p.transport == VRRP_TRANSPORT_SEALED ? vrrp_router_sealed_open(r)
                                                         : vrrp_router_wire_open(r)) < 0 ||
            (k = vrrp_link_watch(r->carrier, &r->p.vips[0], r->p.n_vips)) < 0) {
                vrrp_router_close(r);
                return k;
        }
        r->open = true;
        r->self = vrrp_router_self(r, &r->link->now);
        r->usable = !why_unusable(r, &r->link->now);
        return 0;
}

void vrrp_router_close(struct vrrp_router *r) {
        r->open = r->usable = false;
        if (r->p.transport == VRRP_TRANSPORT_SEALED)
                vrrp_router_sealed_close(r);
        else
                vrrp_router_wire_close(r);
        if (r->carrier != r->link && r->link) {
                vrrp_vmac_delete(&r->vmac);
                vrrp_link_put(r->carrier);
                r->carrier = r->link;
                r->carrier->refs++;
        }
}

static void enter(struct vrrp_router *r) {
        int k = r->open ? 0 : vrrp_router_open(r);

        if (k >= 0 && r->p.sealed)
                k = vrrp_router_sealed_members(r);
        r->open_error = k;
        if (k < 0) {
                r->usable = false;
                vrrp_router_notice(r, VRRP_NOTICE_SOCKET, &r->self, "failed to open sockets on %s: %s",
                                   r->link->name, strerror(-k));
                return;
        }
        r->self = vrrp_router_self(r, &r->link->now);
        r->usable = !why_unusable(r, &r->link->now);
        if (r->usable && r->started)
                r->election->link(r, true, "the link is usable again");
}

/* Switches to a new primary address without giving up the role. The VIP is a host address (/32) and does
 * not depend on the primary address. */
static void follow_self(struct vrrp_router *r) {
        struct vrrp_ip self = vrrp_router_self(r, &r->link->now);

        if (!r->usable || vrrp_ip_none(&self) || vrrp_ip_equal(&self, &r->self))
                return;
        r->self = self;
        memcpy(r->fsm.self, self.b, sizeof r->fsm.self);
        if (r->state == VRRP_ACTIVE)
                r->active = self;
        vrrp_router_notice(r, VRRP_NOTICE_SELF, &self, "the primary address of %s changed to %s",
                           r->link->name, vrrp_ip_text(&self).v);
}

/* Restores the virtual MAC's interface, which triarch manages just like the VIPs on it. */
static void repair_carrier(struct vrrp_router *r) {
        static const char removed[] = "the virtual MAC interface was removed";
        int k;

        if (r->carrier == r->link || !r->open || !r->link->now.running || r->carrier->now.running)
                return;
        if (r->carrier->now.ifindex > 0) {
                k = vrrp_vmac_up(&r->vmac);
                vrrp_router_notice(r, VRRP_NOTICE_REPAIRED, &r->p.vips[0],
                                   "%s was set down outside of triarch; %s%s", r->vmac.name,
                                   k < 0 ? "failed to bring it up again: " : "it is up again",
                                   k < 0 ? strerror(-k) : "");
                return; /* the link event that follows restores the VIPs */
        }
        leave(r, removed);
        vrrp_router_close(r);
        enter(r);
}

static void report_link(struct vrrp_router *r) {
        bool up = r->link->now.running;

        if (r->link_up == up)
                return;
        r->link_up = up;
        if (r->ops.link_changed)
                r->ops.link_changed(r->userdata, up);
}

void vrrp_router_scanned(struct vrrp_router *r, struct vrrp_link *l, int error) {
        if (error < 0 && !r->ready) /* vrrp_router_new() reports the error */
                return;
        if (error < 0) {
                vrrp_router_notice(r, VRRP_NOTICE_NETLINK, &r->self,
                                   "failed to read the state of interface %s: %s", l->name, strerror(-error));
                return;
        }
        if (l == r->link) {
                report_link(r);
                if (r->carrier != l && r->open && r->carrier->now.mtu < l->now.mtu)
                        (void)vrrp_vmac_mtu(&r->vmac, l->now.mtu); /* a smaller MTU works too */
                follow_self(r);
                if (!r->usable && r->ready && l->now.running)
                        enter(r);
        }
        if (l == r->carrier)
                repair_carrier(r);
        if (l == r->carrier && l->now.ifindex > 0) {
                vrrp_router_repair(r);
                if (memcmp(r->mac, l->now.mac, sizeof r->mac) != 0)
                        vrrp_router_announce_again(r);
        }
        vrrp_router_schedule(r);
        if (r->ops.interface_changed)
                r->ops.interface_changed(r->userdata);
}

/* Replaces the link of a router that holds no VIP. Takes over the caller's reference. */
static void replace_link(struct vrrp_router *r, struct vrrp_link *to) {
        vrrp_router_close(r);
        vrrp_link_put(r->carrier);
        vrrp_link_put(r->link);
        r->link = r->carrier = to;
        to->refs++;
        r->p.interface = to->name;
        r->refusals = 0;
}

static void move(struct vrrp_router *r, const char *name) {
        struct vrrp_link *to;

        /* The guard and the retries know only one interface, so stay until the VIPs are gone. */
        if (leave(r, "the node IP moved to another interface") < 0)
                return;
        if (vrrp_link_get(r->host, name, &to) < 0)
                return;
        replace_link(r, to);
        r->election->again(r); /* ends a backoff that the old interface caused */
        vrrp_router_scanned(r, to, 0);
}

void vrrp_router_set_interface(struct vrrp_router *r, const char *name) {
        vrrp_host_wake(r->host);
        if (strcmp(r->link->name, name) != 0)
                move(r, name);
        else if (!r->usable && r->open_error < 0 && r->link->now.running)
                enter(r);
}

const struct vrrp_interface *vrrp_router_interface(const struct vrrp_router *r) {
        return &r->link->now;
}
