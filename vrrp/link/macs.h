/* The MAC addresses of this host's interfaces. Linux sends ARP for any of its addresses on any interface, and
 * a switch delivers those frames to its other interfaces as if another host had sent them. */
#ifndef VRRP_LINK_MACS_H
#define VRRP_LINK_MACS_H

#include "vrrp/link/netlink.h"

struct vrrp_macs { /* starts zeroed */
        struct vrrp_mac_entry {
                unsigned ifindex;
                uint8_t mac[6];
        } *v;
        size_t n, size;
};
void vrrp_macs_done(struct vrrp_macs *all);

/* Replaces the contents with the kernel's list. May wait for the RTNL lock. Returns 0 or a negative errno. */
int vrrp_macs_read(struct vrrp_netlink *n, struct vrrp_macs *ret);
/* Applies an event of any kind. Without memory, a new interface is left out. */
void vrrp_macs_update(struct vrrp_macs *all, const struct vrrp_nl *event);
bool vrrp_macs_contain(const struct vrrp_macs *all, const uint8_t mac[6]);

#endif
