/* The raw socket of a port (port.h): its options, multicast membership and filter. */
#ifndef VRRP_LINK_PORT_SOCKET_H
#define VRRP_LINK_PORT_SOCKET_H

#include "vrrp/link/port.h"

struct vrrp_vrids {
        uint32_t words[8]; /* bit n % 32 of word n / 32: VRID n */
};
/* Opens a non-blocking socket that is bound to the interface and has joined the multicast group, unless
 * joins_later is set. Its filter passes nothing yet. Returns 0 or a negative errno. */
int vrrp_port_socket(const struct vrrp_port_params *p, int *ret_fd);
/* Sets the filter to pass packets with one of these VRIDs, even if they are otherwise invalid. */
int vrrp_port_filter(int fd, uint8_t family, const struct vrrp_vrids *vrids);

#endif
