/* The virtual router's MAC address (RFC 9568 section 7.3), implemented as a macvlan on the interface. The
 * macvlan carries the VIPs. Its name is vmac4-VRID-IFINDEX or vmac6-VRID-IFINDEX. If that is too long, the
 * prefix is vm4- or vm6- and both numbers are hexadecimal.
 *
 * All settings, including those for IPv4, are made through rtnetlink, except for a few files under
 * /proc/sys/net/ipv6/conf (see ra_error). The functions wait only for the kernel, need CAP_NET_ADMIN, and
 * return 0 or a negative errno. */
#ifndef VRRP_LINK_VMAC_H
#define VRRP_LINK_VMAC_H

#include <net/if.h>
#include <stdint.h>

struct vrrp_vmac {
        unsigned ifindex;
        char name[IF_NAMESIZE];
        uint8_t mac[6];
        /* 0, or the error that prevented disabling router advertisements (/proc/sys may be read-only). The
         * interface then gets addresses and routes from any router advertisements on the link. */
        int ra_error;
};
/* Creates the macvlan and sets it up, without an address of its own. A stale macvlan that triarch created
 * is replaced. Returns -EEXIST if another interface has that name, -EADDRINUSE if another one has the MAC,
 * or -ELOOP if the parent is itself a macvlan.
 *
 * The parent is set to use only its own addresses in ARP replies and requests (arp_ignore 1, arp_announce
 * 2); otherwise neighbors would learn the parent's MAC for the VIPs. These settings are not reverted. The
 * kernel deletes the macvlan together with its parent. */
int vrrp_vmac_create(unsigned parent, uint8_t family, uint8_t vrid, struct vrrp_vmac *ret);
/* Enables or disables IPv6 on the macvlan. It is initially disabled, because a backup must discard packets
 * sent to the virtual MAC (RFC 9568 section 6.4.2), and an IPv6 router would forward them. Disabling IPv6
 * removes the IPv6 addresses. */
int vrrp_vmac_ipv6(const struct vrrp_vmac *v, bool on);
int vrrp_vmac_up(const struct vrrp_vmac *v); /* sets it up again after another program set it down */
/* Sets the MTU. The kernel lowers it together with the parent's MTU, but does not raise it again. */
int vrrp_vmac_mtu(const struct vrrp_vmac *v, uint32_t mtu);
int vrrp_vmac_delete(const struct vrrp_vmac *v); /* returns 0 if it is already gone */
/* Removes all macvlans that a killed agent left on `parent` (0: on any interface). A macvlan belongs to
 * triarch if its name matches its virtual MAC and its parent. */
int vrrp_vmac_flush(unsigned parent, unsigned *ret_removed);

#endif
