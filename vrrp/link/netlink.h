/* Access to the kernel's addresses and links (rtnetlink through libmnl).
 *
 * There are two kinds of sockets. On a request socket, the kernel replies inside send(), so the reply is
 * available when the call returns. Messages on an event socket are only a hint to scan the interface
 * again, so the next scan makes up for a lost event. A request can wait for the kernel's RTNL lock
 * for seconds, so an event loop must use queue.h. libmnl is used because it keeps every byte of a request
 * visible in the code. */
#ifndef VRRP_LINK_NETLINK_H
#define VRRP_LINK_NETLINK_H

#include "vrrp/link/nlmsg.h"
#include <libmnl/libmnl.h>

struct vrrp_netlink { /* a request socket; use it from one thread at a time */
        struct mnl_socket *socket;
        uint32_t seq, portid; /* portid identifies the events that these requests cause */
};
/* Opens the socket. Returns 0 or a negative errno. vrrp_netlink_close() accepts a zeroed or closed struct. */
int vrrp_netlink_open(struct vrrp_netlink *n);
void vrrp_netlink_close(struct vrrp_netlink *n);
/* Adds or deletes an address. Returns 0 or a negative errno. Deleting returns -EADDRNOTAVAIL if the
 * address does not exist, and -ENODEV if the interface does not. */
int vrrp_netlink_add(struct vrrp_netlink *n, const struct vrrp_nl_address *a);
int vrrp_netlink_delete(struct vrrp_netlink *n, const struct vrrp_nl_address *a);
/* Checks whether this process may add and delete addresses. */
bool vrrp_netlink_is_privileged(struct vrrp_netlink *n);
/* Passes each interface to fn. Returns 0, or a negative errno if some may be missing. */
int vrrp_netlink_links(struct vrrp_netlink *n, vrrp_nl_fn *fn, void *userdata);
/* Checks whether a bridge has a running port. */
bool vrrp_netlink_has_port(struct vrrp_netlink *n, unsigned bridge);
/* Returns the index of an interface, or 0 with errno set. Unlike if_nametoindex(), it does not wait for
 * modprobe if there is no such interface. It does not need the RTNL lock either. */
unsigned vrrp_interface_index(const char *name);
/* Finds up to `max` copies of an address on all interfaces. Returns their number, or 0 after an error. */
size_t vrrp_address_find(const struct vrrp_ip *ip, struct vrrp_nl_address *ret, size_t max);

struct vrrp_found { /* an address of an interface */
        struct vrrp_ip address;
        uint8_t prefix;
        bool ours, secondary, unusable; /* as in struct vrrp_nl */
};
struct vrrp_interface {
        unsigned ifindex;             /* 0: no interface of that name */
        unsigned port_of;             /* the bridge or bond that receives its packets, or 0 */
        bool running, bridge, no_arp; /* as in struct vrrp_nl */
        uint8_t mac[6];
        uint32_t mtu;
        struct vrrp_found *addresses; /* owned; freed by vrrp_interface_done() */
        size_t n_addresses, size;
};
/* Reads the current state of the interface. *ret is cleared first, and its memory is reused. Returns 0 or
 * a negative errno. */
int vrrp_netlink_scan(struct vrrp_netlink *n, const char *name, struct vrrp_interface *ret);
void vrrp_interface_done(struct vrrp_interface *i);
/* Finds the address with that prefix length, or returns NULL. */
const struct vrrp_found *vrrp_interface_find(const struct vrrp_interface *i, const struct vrrp_ip *a,
                                             uint8_t prefix);
/* Records this process's own changes without another scan. If memory runs out, the next scan finds the
 * change. */
void vrrp_interface_put(struct vrrp_interface *i, const struct vrrp_ip *a, uint8_t prefix);
void vrrp_interface_drop(struct vrrp_interface *i, const struct vrrp_ip *a, uint8_t prefix);

/* Opens a non-blocking socket for link and address events. A filter drops the events caused by `requests`,
 * because those changes are already known. The caller owns *ret (mnl_socket_close). Returns 0 or a
 * negative errno. */
int vrrp_netlink_open_events(const struct vrrp_netlink *requests, struct mnl_socket **ret);
/* Passes the queued events to fn, up to a limit per call. Returns -ENOBUFS if events were lost; the caller
 * must then scan. */
int vrrp_netlink_read(struct mnl_socket *events, vrrp_nl_fn *fn, void *userdata);

#endif
