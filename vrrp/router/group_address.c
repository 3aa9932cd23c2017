#include "vrrp/router/group_priv.h"

#include <errno.h>

enum {
        REFUSED_DOUBLED = 6, /* how many times the backoff doubles */
};
constexpr uint64_t REFUSED_US = 10000000; /* initial backoff after the kernel refused a VIP */

bool vrrp_router_present(const struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips; i++)
                if (!vrrp_interface_find(&r->carrier->now, &r->p.vips[i], vrrp_ip_bits(&r->p.vips[i])))
                        return false;
        return true;
}

/* Checks for the VIP with any prefix length. An address with another prefix length belongs to another
 * program. */
static bool is_here(const struct vrrp_interface *now, const struct vrrp_ip *vip) {
        for (size_t i = 0; i < now->n_addresses; i++)
                if (vrrp_ip_equal(&now->addresses[i].address, vip) && !now->addresses[i].unusable)
                        return true;
        return false;
}

bool vrrp_router_given(const struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips; i++)
                if (!is_here(&r->carrier->now, &r->p.vips[i]))
                        return false;
        return true;
}

bool vrrp_router_any_present(const struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips; i++) {
                const struct vrrp_found *f =
                        vrrp_interface_find(&r->carrier->now, &r->p.vips[i], vrrp_ip_bits(&r->p.vips[i]));

                if (f && f->ours)
                        return true;
        }
        return false;
}

/* Finds the VIP if another program added it to the link. Returns NULL otherwise. */
static const struct vrrp_found *find_foreign(const struct vrrp_link *l, const struct vrrp_ip *vip) {
        for (size_t i = 0; i < l->now.n_addresses; i++)
                if (vrrp_ip_equal(&l->now.addresses[i].address, vip) && !l->now.addresses[i].ours)
                        return &l->now.addresses[i];
        return NULL;
}

static void warn_foreign_address(struct vrrp_router *r, const struct vrrp_link *l,
                                 const struct vrrp_found *f) {
        vrrp_router_notice(r, VRRP_NOTICE_FOREIGN, &f->address,
                           "the VIP %s is already on %s (/%u), not added by triarch, and stays there even if "
                           "another node holds it. Remove it or choose another VIP",
                           vrrp_ip_text(&f->address).v, l->name, f->prefix);
}

/* Marks the VIPs that another program added. With `keep` they are not marked, because they are taken over. */
void vrrp_router_find_theirs(struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips && !r->p.keep; i++) {
                const struct vrrp_link *l = r->carrier;
                const struct vrrp_found *f = find_foreign(l, &r->p.vips[i]);

                if (!f)
                        f = find_foreign(l = r->link, &r->p.vips[i]);
                if ((r->theirs[i] = f != NULL))
                        warn_foreign_address(r, l, f);
        }
}

/* Returns the time of the next refresh (lease rule 13). All routers do it in the same wake-up. */
static uint64_t next_refresh_us(void) {
        return (vrrp_now_us() / VRRP_REFRESH_US + 1) * VRRP_REFRESH_US;
}

/* Checks whether adding the VIP would take over another program's address, or duplicate it on the virtual
 * MAC's interface. An IPv6 address can exist only once on an interface, regardless of its prefix length. */
static bool is_taken(const struct vrrp_router *r, size_t i) {
        const struct vrrp_ip *vip = &r->p.vips[i];
        const struct vrrp_found *f = r->theirs[i] ? find_foreign(r->carrier, vip) : NULL;

        if (f)
                return vip->family == AF_INET6 || f->prefix == vrrp_ip_bits(vip);
        return r->theirs[i] && r->carrier != r->link && find_foreign(r->link, vip);
}

bool vrrp_router_is_taken(const struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips; i++)
                if (is_taken(r, i))
                        return true;
        return false;
}

uint64_t vrrp_router_refused_until(struct vrrp_router *r) {
        uint64_t wait = REFUSED_US << r->refusals;

        r->refused = true;
        r->refusals += r->refusals < REFUSED_DOUBLED;
        return vrrp_now_us() + wait;
}

bool vrrp_router_clear_refusal(struct vrrp_router *r) {
        if (!r->refused)
                return false;
        r->refused = vrrp_router_is_taken(r);
        if (r->refused && r->refresh_us == VRRP_NEVER)
                r->refresh_us = vrrp_now_us() + REFUSED_US;
        return !r->refused;
}

/* Logs, only once, a failure to abort the connections of a VIP that was lost earlier. */
static void warn_abort_failure(struct vrrp_router *r) {
        struct vrrp_abort_counters c;

        vrrp_abort_counters(r->host->abort, &c);
        if (c.error == 0 || r->host->abort_told)
                return;
        r->host->abort_told = true;
        vrrp_router_notice(r, VRRP_NOTICE_CONNECTIONS, &r->self,
                           "failed to abort the connections of a VIP that this node lost%s: %s",
                           c.error == -EOPNOTSUPP ? " (the kernel lacks CONFIG_INET_DIAG_DESTROY)" : "",
                           strerror(-c.error));
}

void vrrp_router_claim(struct vrrp_router *r) {
        warn_abort_failure(r);
        r->counters.claims++;
        r->owns = r->had_vips = true;
        vrrp_router_silence(r);
        vrrp_router_resume_connections(r);
        r->refresh_us = next_refresh_us();
        vrrp_router_change(r, VRRP_CHANGE_CLAIM);
}

void vrrp_router_release(struct vrrp_router *r) {
        r->counters.releases += r->owns;
        r->p.keep = r->p.keep && !r->owns;
        r->owns = false;
        vrrp_router_silence(r);
        if (!r->refused) /* keep the backoff timer, or there would be no retry */
                r->refresh_us = VRRP_NEVER;
        vrrp_router_change(r, VRRP_CHANGE_RELEASE);
}

void vrrp_router_refresh(struct vrrp_router *r) {
        r->refresh_us = VRRP_NEVER;
        r->election->again(r);
        if (!r->owns)
                return;
        r->counters.refreshes++;
        r->refresh_us = next_refresh_us();
        vrrp_router_change(r, VRRP_CHANGE_REFRESH);
}

/* ---- the requests of a change ---- */

static void plan(struct vrrp_router *r, struct vrrp_request q) {
        struct vrrp_change *c = &r->change;

        if (c->n < c->size)
                c->requests[c->n++] = q;
        else
                c->incomplete = true;
}

/* Refuses to add one of the host's own addresses, which would otherwise get a limited lifetime. */
static void plan_add(struct vrrp_router *r, size_t i, enum vrrp_purpose purpose) {
        plan(r, (struct vrrp_request){ .address = r->p.vips[i],
                                       .prefix = vrrp_ip_bits(&r->p.vips[i]),
                                       .add = true,
                                       .purpose = purpose,
                                       .result = is_taken(r, i) ? -EADDRINUSE : 0 });
}

static void plan_delete(struct vrrp_router *r, size_t i, uint8_t prefix, enum vrrp_purpose purpose) {
        plan(r, (struct vrrp_request){ .address = r->p.vips[i], .prefix = prefix, .purpose = purpose });
}

/* The host addresses are deleted regardless of the cached state. Copies with other prefix lengths are deleted
 * if the last scan found them, unless the VIP is marked in `theirs`. */
static void plan_release(struct vrrp_router *r) {
        const struct vrrp_interface *now = &r->carrier->now;

        for (size_t i = 0; i < r->p.n_vips; i++)
                if (!is_taken(r, i))
                        plan_delete(r, i, vrrp_ip_bits(&r->p.vips[i]), VRRP_FOR_ELECTION);
        for (size_t i = 0; i < r->p.n_vips; i++)
                for (size_t n = now->n_addresses; n-- > 0 && !r->theirs[i];) {
                        const struct vrrp_found *f = &now->addresses[n];

                        if (vrrp_ip_equal(&f->address, &r->p.vips[i]) &&
                            f->prefix != vrrp_ip_bits(&f->address))
                                plan_delete(r, i, f->prefix, VRRP_FOR_ELECTION);
                }
}

/* Checks whether another program's address must stay. It must if it was there before the router started,
 * or if removing it would cost the host its only address, or the secondary addresses that depend on a
 * primary one. */
static bool must_stay(const struct vrrp_router *r, size_t i, const struct vrrp_found *f) {
        struct vrrp_ip self = vrrp_router_self(r, &r->link->now);

        if (f->ours)
                return false;
        return r->theirs[i] || vrrp_ip_none(&self) ||
               (f->address.family == AF_INET && !f->secondary && f->prefix != vrrp_ip_bits(&f->address));
}

/* Removes copies of the VIP that another program added, either with another prefix length or while this
 * router does not hold the VIP. With `keep`, the other program's address stays while both programs run;
 * the code that stops the other program removes it. */
static void plan_foreign(struct vrrp_router *r, size_t i) {
        const struct vrrp_interface *now = &r->carrier->now;
        const struct vrrp_ip *vip = &r->p.vips[i];

        if (r->p.keep)
                return;
        for (size_t n = now->n_addresses; n-- > 0;) {
                struct vrrp_found f = now->addresses[n];

                if (!vrrp_ip_equal(&f.address, vip) || (f.prefix == vrrp_ip_bits(vip) && r->owns))
                        continue;
                if (must_stay(r, i, &f)) {
                        warn_foreign_address(r, r->carrier, &f);
                        continue;
                }
                if (r->change.n + 2 * r->p.n_vips < r->change.size) /* leave room to restore the VIPs */
                        plan_delete(r, i, f.prefix, VRRP_FOR_FOREIGN);
                else
                        r->change.incomplete = true;
        }
}

/* Restores a missing or unusable VIP. */
static void plan_restore(struct vrrp_router *r, size_t i) {
        const struct vrrp_ip *vip = &r->p.vips[i];
        const struct vrrp_found *f = vrrp_interface_find(&r->carrier->now, vip, vrrp_ip_bits(vip));

        if (!f) {
                plan_add(r, i, VRRP_FOR_MISSING);
        } else if (f->unusable) {
                plan_delete(r, i, f->prefix, VRRP_FOR_UNUSABLE);
                plan_add(r, i, VRRP_FOR_UNUSABLE);
        }
}

void vrrp_router_plan(struct vrrp_router *r) {
        const enum vrrp_change_kind kind = r->change.kind;

        if (kind == VRRP_CHANGE_RELEASE)
                plan_release(r);
        for (size_t i = 0; kind == VRRP_CHANGE_REPAIR && i < r->p.n_vips; i++)
                plan_foreign(r, i);
        for (size_t i = 0; kind != VRRP_CHANGE_RELEASE && r->owns && i < r->p.n_vips; i++)
                if (kind == VRRP_CHANGE_REPAIR)
                        plan_restore(r, i);
                else
                        plan_add(r, i, VRRP_FOR_ELECTION);
}

void vrrp_router_log_request(struct vrrp_router *r, const struct vrrp_request *q) {
        const struct vrrp_ip *vip = &q->address;
        const char *interface = r->change.link->name;

        if (!q->add && q->result < 0) {
                vrrp_router_notice(r, VRRP_NOTICE_ADDRESS, vip, "failed to remove the VIP %s from %s: %s",
                                   vrrp_ip_text(vip).v, interface, strerror(-q->result));
        } else if (q->purpose == VRRP_FOR_FOREIGN) {
                vrrp_router_notice(
                        r, VRRP_NOTICE_FOREIGN, vip,
                        "removed the VIP %s, which was added to %s outside of triarch with prefix length /%u",
                        vrrp_ip_text(vip).v, interface, q->prefix);
        } else if (q->add && q->result == 0 && q->purpose != VRRP_FOR_ELECTION) {
                r->counters.address_repaired++;
                vrrp_router_notice(r, VRRP_NOTICE_REPAIRED, vip, "restored the VIP %s, which was %s %s",
                                   vrrp_ip_text(vip).v,
                                   q->purpose == VRRP_FOR_UNUSABLE ? "unusable on" : "missing from",
                                   interface);
        }
}
