/* The codec for the rtnetlink messages that the router reads and writes. Pure.
 *
 * The parser handles links, IPv4 and IPv6 addresses, acknowledgments and the end of a dump. It skips all
 * other messages, and those with malformed attributes. Only completely parsed messages are delivered. */
#ifndef VRRP_LINK_NLMSG_H
#define VRRP_LINK_NLMSG_H

#include "vrrp/protocol/ip.h"
#include <net/if.h>

enum vrrp_nl_kind { VRRP_NL_ACK, VRRP_NL_DONE, VRRP_NL_LINK, VRRP_NL_ADDRESS };
struct vrrp_nl {
        enum vrrp_nl_kind kind;
        uint32_t seq;
        int error;        /* ACK, DONE: 0 or a negative errno */
        bool interrupted; /* something changed during the dump; repeat the request */
        unsigned ifindex; /* LINK, ADDRESS */
        bool removed;
        /* LINK */
        bool running; /* administratively up, and has a carrier */
        char name[IF_NAMESIZE];
        uint8_t mac[6]; /* zero unless the link has a 6-byte address */
        uint32_t mtu;
        unsigned master; /* IFLA_MASTER, or 0 */
        bool port;       /* the master is a bridge or bond, which receives this link's packets */
        bool bridge;
        bool no_arp; /* has no neighbors: a loopback, dummy or tunnel interface */
        /* ADDRESS */
        struct vrrp_ip address;
        uint8_t prefix;
        bool ours;      /* has triarch's mark; unknown if `removed` is set */
        bool unmarked;  /* has no mark, but otherwise looks like an address added by triarch */
        bool secondary; /* IPv4: is removed together with the primary address of its network */
        bool unusable;  /* IPv6: tentative, or a duplicate was found */
};
typedef void vrrp_nl_fn(const struct vrrp_nl *m, void *userdata);

/* Calls fn for each message in buf (4-byte aligned, as recv() filled it). Returns 0, or -EBADMSG if the
 * remaining bytes are not a valid message. */
int vrrp_nl_parse(const void *buf, size_t size, vrrp_nl_fn *fn, void *userdata);

enum { VRRP_NL_REQUEST_MAX = 128 };
struct vrrp_nl_address {
        unsigned ifindex;
        struct vrrp_ip address;
        uint8_t prefix;
        uint32_t valid_s; /* lifetime in the kernel; used only when adding */
};
/* The following functions build a request in buf (VRRP_NL_REQUEST_MAX bytes, 4-byte aligned) and return
 * its length.
 *
 * Adding an existing address renews its lifetime. An IPv6 address is added without duplicate address
 * detection, because a failing owner may still reply. It is also added as deprecated, so that it is valid
 * but is not used as the source address of outgoing connections. Deleting matches the address and the
 * prefix length exactly. Both requests ask for an ACK. */
size_t vrrp_nl_add(void *buf, uint32_t seq, const struct vrrp_nl_address *a);
size_t vrrp_nl_delete(void *buf, uint32_t seq, const struct vrrp_nl_address *a);
/* Dumps the addresses of both families. ifindex 0 selects all interfaces. */
size_t vrrp_nl_dump_addresses(void *buf, uint32_t seq, unsigned ifindex);
size_t vrrp_nl_get_link(void *buf, uint32_t seq, const char *name);
/* Dumps the links that have this master. */
size_t vrrp_nl_dump_ports(void *buf, uint32_t seq, unsigned master);

#endif
