/* ARP and neighbor discovery for the VIPs: announcing them (gratuitous ARP, unsolicited neighbor
 * advertisements), watching for other hosts that claim one, and probing for an owner. One packet socket
 * per interface and family serves any number of addresses. */
#ifndef VRRP_LINK_NEIGHBOUR_H
#define VRRP_LINK_NEIGHBOUR_H

#include "vrrp/protocol/ip.h"

struct vrrp_neighbour {
        struct vrrp_ip address;
        uint8_t mac[6]; /* the host that claims the address */
        bool solicited; /* received: it answers a probe, and no other host sees it */
        bool proxy;     /* received: an advertisement without the Override flag */
};

/* Opens a non-blocking packet socket (CAP_NET_RAW) that ignores frames sent by this host. It receives
 * nothing until vrrp_neighbour_watch() is called. Returns 0 or a negative errno. */
int vrrp_neighbour_open(unsigned ifindex, uint8_t family, int *ret_fd);
/* Sets the addresses for which claims are received. Addresses of another family are skipped. With more
 * than 1000 addresses the filter passes all claims, so the caller must always check the result of
 * vrrp_neighbour_receive(). */
int vrrp_neighbour_watch(int fd, uint8_t family, const struct vrrp_ip *addresses, size_t n);
/* Receives an ARP request or reply from an address, or a neighbor advertisement for it. Returns 1 and sets
 * *ret, 0 if nothing is queued, or a negative errno. */
int vrrp_neighbour_receive(int fd, uint8_t family, struct vrrp_neighbour *ret);
enum {
        VRRP_NEIGHBOUR_ROUTER = 1 << 0, /* IPv6: set the Router flag */
        VRRP_NEIGHBOUR_REPLY = 1 << 1,  /* IPv4: send a reply instead of a request */
};
/* Sends one announcement to all neighbors. For IPv4 it is a gratuitous ARP request with a target MAC of
 * all ones, as keepalived and FRR send it (RFC 9568 section 8.1.2), or a reply with the sender's MAC as its
 * target, without which Linux does not treat it as gratuitous. For IPv6 it is an unsolicited neighbor
 * advertisement with the Override flag (section 8.2.2). */
int vrrp_neighbour_announce(int fd, const struct vrrp_neighbour *n, unsigned flags);
/* Checks whether the interface forwards IPv6, which determines the Router flag of announcements. */
bool vrrp_neighbour_forwards(const char *interface);
/* Checks whether a sysctl, a small MTU or the kernel's configuration disables IPv6 on the interface. */
bool vrrp_neighbour_ipv6_disabled(const char *interface);

/* Checks whether another host owns the address, without changing any neighbor cache (IPv4: RFC 5227
 * section 2.1.1; IPv6: like RFC 4862 section 5.4.2). Blocks for up to timeout_ms. Returns 1 and sets *mac,
 * 0 if no host replied, or a negative errno. Replies from this host's other interfaces do not count. */
int vrrp_neighbour_probe(const char *interface, const struct vrrp_ip *address, unsigned timeout_ms,
                         uint8_t mac[6]);

#endif
