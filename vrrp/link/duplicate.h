/* The search for another host that has an address which this host holds. Unlike vrrp_neighbour_probe(), it
 * is meant for an address in use: the answers are unicast, so they divert no client.
 *
 * These do not count as other hosts:
 * - This host's other interfaces, because Linux answers ARP on all of them.
 * - An ARP proxy, which is recognized because it also answers for the interface's own address.
 * - A neighbor discovery proxy, which clears the Override flag (RFC 4861 section 7.2.8). */
#ifndef VRRP_LINK_DUPLICATE_H
#define VRRP_LINK_DUPLICATE_H

#include "vrrp/protocol/ip.h"

/* Sends one request, and a second one if an IPv4 host answers. Needs CAP_NET_RAW. Blocks for up to 1.3 s, and
 * may wait for the RTNL lock. Returns 1 and the lowest MAC address of the other hosts, 0 if there is none, or
 * a negative errno. */
int vrrp_duplicate_find(const char *interface, const struct vrrp_ip *address, uint8_t ret_mac[6]);
/* Does the same for the interface's own IPv4 address. A proxy is recognized by an unrelated address. */
int vrrp_duplicate_of_own(const char *interface, const struct vrrp_ip *address);

#endif
