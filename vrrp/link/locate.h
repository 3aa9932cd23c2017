/* The search for the interface that a node IP has moved to, for example because a network plugin put the
 * card into a bridge. It changes nothing, needs no privileges, and waits only for the kernel. */
#ifndef VRRP_LINK_LOCATE_H
#define VRRP_LINK_LOCATE_H

#include "vrrp/link/netlink.h"

/* How this node is attached to the network of a VIP. */
struct vrrp_attachment {
        struct vrrp_ip vip;
        uint8_t prefix;         /* of the VIP's network; the full length: that of the node IP */
        struct vrrp_ip node_ip; /* none: unknown */
        bool fixed;             /* the peers expect node_ip, so no other address can replace it */
};

/* Returns the node IP if the interface has it, or else an address that can replace it. Returns the empty
 * address if there is neither, or if the interface is down or a port. */
struct vrrp_ip vrrp_attachment_address(const struct vrrp_attachment *a, const struct vrrp_interface *i);

/* Finds the interface that must replace `current`, which may be NULL. It is the bridge or bond above
 * `current`, or the only interface with the node IP that can reach a LAN. Returns false if `current` still
 * works, if there is no safe choice, or if the kernel cannot be queried. */
bool vrrp_locate(const struct vrrp_attachment *a, const char *current, char ret[IF_NAMESIZE]);

#endif
