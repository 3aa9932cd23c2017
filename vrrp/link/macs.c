#include "vrrp/link/macs.h"

#include <stdlib.h>
#include <string.h>

void vrrp_macs_done(struct vrrp_macs *all) {
        free(all->v);
        *all = (struct vrrp_macs){ 0 };
}

static bool make_room(struct vrrp_macs *all) {
        const size_t size = all->size ? 2 * all->size : 64;
        struct vrrp_mac_entry *more;

        if (all->n < all->size)
                return true;
        if (!(more = reallocarray(all->v, size, sizeof *more)))
                return false;
        all->v = more;
        all->size = size;
        return true;
}

void vrrp_macs_update(struct vrrp_macs *all, const struct vrrp_nl *event) {
        static const uint8_t none[6];

        if (event->kind != VRRP_NL_LINK)
                return;
        for (size_t i = all->n; i-- > 0;)
                if (all->v[i].ifindex == event->ifindex)
                        all->v[i] = all->v[--all->n];
        if (event->removed || memcmp(event->mac, none, sizeof none) == 0 || !make_room(all))
                return;
        all->v[all->n].ifindex = event->ifindex;
        memcpy(all->v[all->n++].mac, event->mac, sizeof event->mac);
}

static void on_link(const struct vrrp_nl *m, void *userdata) {
        vrrp_macs_update(userdata, m);
}

int vrrp_macs_read(struct vrrp_netlink *n, struct vrrp_macs *ret) {
        ret->n = 0;
        return vrrp_netlink_links(n, on_link, ret);
}

bool vrrp_macs_contain(const struct vrrp_macs *all, const uint8_t mac[6]) {
        for (size_t i = 0; i < all->n; i++)
                if (memcmp(all->v[i].mac, mac, sizeof all->v[i].mac) == 0)
                        return true;
        return false;
}
