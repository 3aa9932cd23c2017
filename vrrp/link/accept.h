/* The packet filter for Accept_Mode false (RFC 9568 section 6.1). This host drops packets to the VIPs,
 * except for neighbor discovery, which must still be answered. The filter is a dedicated nftables table
 * (input hook, through nfnetlink). The VIPs stay on the interface, because no host would answer for them
 * otherwise. The kernel removes the table when the socket is closed, even if the process crashes
 * (NFT_TABLE_F_OWNER, Linux 5.12). */
#ifndef VRRP_LINK_ACCEPT_H
#define VRRP_LINK_ACCEPT_H

#include "vrrp/protocol/ip.h"

struct vrrp_accept;
/* Installs the filter. `table` must be a name that is unused in this network namespace. Needs
 * CAP_NET_ADMIN. Returns 0 or a negative errno: -EOPNOTSUPP or -EINVAL if the kernel lacks nftables or
 * that flag, and -EEXIST if the table exists. */
int vrrp_accept_deny(const char *table, const struct vrrp_ip *vips, size_t n, struct vrrp_accept **ret);
void vrrp_accept_free(struct vrrp_accept *a); /* removes the filter; accepts NULL */

#endif
