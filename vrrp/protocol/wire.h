/* The VRRP packet codec: version 3 for IPv4 and IPv6 (RFC 9568 section 5), and version 2 for IPv4 (RFC
 * 3768, with the simple password of RFC 2338). It uses no socket, clock, log or malloc.
 *
 * The message is decoded separately from its IP header, because an IPv4 raw socket returns the header
 * (vrrp_wire_ipv4()) and an IPv6 raw socket does not. The checksum of version 3 over IPv4 has two forms:
 * in RFC 9568 it covers only the message, but deployed implementations (keepalived, FRR) include the
 * pseudo-header. The decoder accepts both and reports which one it found. The caller chooses the form to
 * send. */
#ifndef VRRP_PROTOCOL_WIRE_H
#define VRRP_PROTOCOL_WIRE_H

#include "vrrp/protocol/ip.h"

enum {
        VRRP_PROTOCOL = 112,
        VRRP_HOPS = 255, /* TTL, hop limit */
        VRRP_MAX_ADDRESSES = 255,
        VRRP_PDU_MAX = 8 + 16 * VRRP_MAX_ADDRESSES,
        VRRP_PACKET_MAX = 4096, /* the longest message of either family, plus an IPv4 header with options */
};
/* Returns the multicast group: 224.0.0.18 or ff02::12. */
struct vrrp_ip vrrp_group(uint8_t family);

enum vrrp_sum { VRRP_SUM_PSEUDO_HEADER, VRRP_SUM_MESSAGE };

/* The simple text password of version 2 (RFC 2338 section 5.3.6.2), padded with zeros. An empty password
 * means no authentication. */
struct vrrp_password {
        uint8_t b[8];
};
bool vrrp_password_is_set(const struct vrrp_password *p);
/* Compares in constant time. */
bool vrrp_password_equal(const struct vrrp_password *a, const struct vrrp_password *b);

struct vrrp_pdu {
        uint8_t version; /* 2, 3 */
        uint8_t family;  /* of the addresses and of the IP packet */
        uint8_t vrid, priority;
        uint32_t interval_us; /* version 2: 1..255 s; version 3: 10 ms..40.95 s, a multiple of 10 ms */
        uint8_t n_addresses;  /* version 2: 0..255; version 3: 1..255 */
        struct vrrp_ip addresses[VRRP_MAX_ADDRESSES];
        struct vrrp_password password; /* version 2 */
};

/* A VRRP message and the fields of its IP header. */
struct vrrp_packet {
        struct vrrp_ip src, dst;
        uint8_t hops;
        const uint8_t *msg;
        size_t size;
};

/* The reasons for rejecting a packet (RFC 9568 section 7.1, RFC 3768 section 7.1), in the order of the
 * checks. The VRID is checked early, so that routers of another VRID cause no warnings. */
enum vrrp_reject {
        VRRP_ACCEPT,
        VRRP_REJECT_LENGTH, /* not a complete packet of protocol 112, or not exactly header + addresses */
        VRRP_REJECT_HOPS,
        VRRP_REJECT_VRID,
        VRRP_REJECT_VERSION,
        VRRP_REJECT_TYPE,
        VRRP_REJECT_CHECKSUM,
        VRRP_REJECT_AUTH,           /* version 2: another authentication type or password */
        VRRP_REJECT_COUNT,          /* version 3: no address (erratum 8299) */
        VRRP_REJECT_INTERVAL,       /* 0 (erratum 8301) */
        VRRP_REJECT_OTHER_INTERVAL, /* version 2: differs from the configured interval */
        VRRP_REJECT_ADDRESSES,      /* version 2: the list differs, and the priority is not 255 */
        VRRP_N_REJECTS,
};

/* The receiver's configuration. Version 3 learns a different interval, and only reports a different
 * address list (vrrp_wire_same_addresses()). Version 2 must discard the packet in both cases.
 *
 * Erratum 8300 requires discarding an IPv6 advertisement whose first address is not link-local. triarch
 * accepts it: the sender holds the addresses regardless, and a router that ignored it would become a
 * second owner. */
struct vrrp_wire_config {
        uint8_t version, vrid;
        uint32_t interval_us;
        const struct vrrp_ip *addresses; /* borrowed */
        size_t n_addresses;
        struct vrrp_password password;
};
struct vrrp_received {
        struct vrrp_ip src, dst;
        enum vrrp_sum sum;
        struct vrrp_pdu pdu; /* only when accepted */
};

/* Parses a complete IPv4 packet from a raw socket. Padding after the total length is excluded from the
 * message. Returns VRRP_ACCEPT or VRRP_REJECT_LENGTH. src is filled in whenever the packet contains it. */
enum vrrp_reject vrrp_wire_ipv4(const uint8_t *packet, size_t size, struct vrrp_packet *ret);
/* Returns the VRID, or 0 if the message is too short to have one. */
uint8_t vrrp_wire_vrid(const struct vrrp_packet *p);
enum vrrp_reject vrrp_wire_decode(const struct vrrp_packet *p, const struct vrrp_wire_config *own,
                                  struct vrrp_received *ret);

/* Encodes the message, without an IP header. `sum` applies only to version 3 over IPv4: the checksum
 * always includes the pseudo-header over IPv6, and never in version 2. Returns the length, or 0 if buf is
 * too small or the PDU cannot be encoded. */
size_t vrrp_wire_encode(const struct vrrp_pdu *pdu, const struct vrrp_ip *src, const struct vrrp_ip *dst,
                        enum vrrp_sum sum, uint8_t *buf, size_t size);
/* Checks whether both have the same addresses, in any order. Duplicates are counted. */
bool vrrp_wire_same_addresses(const struct vrrp_pdu *pdu, const struct vrrp_ip *list, size_t n);
const char *vrrp_wire_reject_text(enum vrrp_reject r); /* static text, such as "invalid checksum" */

#endif
