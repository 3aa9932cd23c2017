#include "vrrp/router/group_priv.h"

#include <errno.h>

static void send_one(struct vrrp_router *r, const struct vrrp_ip *vip, bool reply) {
        struct vrrp_neighbour n = { .address = *vip };
        unsigned flags = reply ? VRRP_NEIGHBOUR_REPLY : 0;
        int k;

        /* RFC 9568 section 6.4.1: a host drops its default route if the router clears the Router flag. */
        if (r->p.transport == VRRP_TRANSPORT_IP || r->link->forwards)
                flags |= VRRP_NEIGHBOUR_ROUTER;
        memcpy(n.mac, r->carrier->now.mac, sizeof n.mac);
        memcpy(r->mac, n.mac, sizeof r->mac);
        if (vrrp_now_us() >= r->until_us) /* lease rule 15 */
                return;
        if ((k = vrrp_neighbour_announce(r->carrier->neighbours[vrrp_family(vip)].fd, &n, flags)) == 0)
                r->counters.garp_sent++;
        else
                vrrp_router_notice(r, VRRP_NOTICE_SEND, vip, "failed to announce the VIP %s on %s: %s",
                                   vrrp_ip_text(vip).v, r->carrier->name, strerror(-k));
}

/* Sends the announcements that are due, of all routers, and arms the timer for the next one. */
static void send_due(struct vrrp_host *h) {
        const uint64_t now_us = vrrp_now_us();
        uint64_t next_us = VRRP_NEVER;

        for (struct vrrp_announcer *all = h->announcers; all < h->announcers + VRRP_FAMILIES; all++) {
                const struct vrrp_announce *a;
                uint64_t deadline_us;
                bool reply;

                while ((a = vrrp_announce_pop(all, now_us, &reply))) {
                        struct vrrp_router *r = a->userdata;

                        send_one(r, &r->p.vips[a - r->announce], reply);
                }
                deadline_us = vrrp_announce_deadline(all);
                next_us = deadline_us < next_us ? deadline_us : next_us;
        }
        vrrp_clock_arm(h->announce_timer, next_us);
}

int vrrp_host_on_announce(sd_event_source *s, uint64_t usec, void *userdata) {
        (void)s;
        (void)usec;
        vrrp_host_wake(userdata);
        send_due(userdata);
        return 0;
}

static struct vrrp_announcer *announcer_of(const struct vrrp_router *r, size_t i) {
        return &r->host->announcers[vrrp_family(&r->p.vips[i])];
}

void vrrp_router_announce(struct vrrp_router *r) {
        if (!r->owns)
                return;
        for (size_t i = 0; i < r->p.n_vips; i++) {
                r->announce[i].userdata = r;
                vrrp_announce_start(announcer_of(r, i), &r->announce[i], vrrp_now_us());
        }
        send_due(r->host);
}

void vrrp_router_announce_again(struct vrrp_router *r, const struct vrrp_ip *vip,
                                enum vrrp_announce_cause cause) {
        bool changed = false;

        for (size_t i = 0; i < r->p.n_vips; i++)
                if (!vip || vrrp_ip_equal(&r->p.vips[i], vip))
                        changed |= vrrp_announce_again(announcer_of(r, i), &r->announce[i], cause,
                                                       vrrp_now_us());
        if (changed)
                send_due(r->host);
}

void vrrp_router_silence(struct vrrp_router *r) {
        for (size_t i = 0; i < r->p.n_vips; i++)
                vrrp_announce_stop(announcer_of(r, i), &r->announce[i]);
}

static bool is_vip(const struct vrrp_router *r, const struct vrrp_ip *a) {
        for (size_t i = 0; i < r->p.n_vips; i++)
                if (vrrp_ip_equal(&r->p.vips[i], a))
                        return true;
        return false;
}

/* The carrier's own MAC address may be a virtual one, with which a successor announces the VIP. */
static bool is_other_own_card(const struct vrrp_router *r, const uint8_t mac[6]) {
        return memcmp(mac, r->carrier->now.mac, sizeof r->carrier->now.mac) != 0 &&
               vrrp_macs_contain(&r->host->macs.now, mac);
}

void vrrp_router_neighbour(struct vrrp_router *r, const struct vrrp_neighbour *seen) {
        if (seen->solicited || !is_vip(r, &seen->address)) /* link/duplicate.h judges the answers */
                return;
        if (is_other_own_card(r, seen->mac))
                return;
        vrrp_router_drain(r); /* a new active router advertises before it announces */
        vrrp_router_abort_connections(r);
        if (!r->owns || memcmp(seen->mac, r->carrier->now.mac, sizeof seen->mac) == 0)
                return;
        r->counters.conflicts++;
        vrrp_router_notice(r, VRRP_NOTICE_CONFLICT, &seen->address,
                           "address conflict: %02x:%02x:%02x:%02x:%02x:%02x claims the VIP %s on %s",
                           seen->mac[0], seen->mac[1], seen->mac[2], seen->mac[3], seen->mac[4], seen->mac[5],
                           vrrp_ip_text(&seen->address).v, r->carrier->name);
        vrrp_router_announce_again(r, &seen->address, VRRP_ANNOUNCE_WRONG);
}
