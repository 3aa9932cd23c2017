/* The codec for neighbor advertisements (RFC 4861 sections 4.4 and 7.2.6, RFC 9568 section 8.2.2), as
 * Ethernet frames. Pure. */
#ifndef VRRP_LINK_ND_H
#define VRRP_LINK_ND_H

#include "vrrp/protocol/ip.h"

enum {
        VRRP_ND_FRAME = 86, /* Ethernet, IPv6, advertisement with one option */
        VRRP_ND_PROBE = 78, /* Ethernet, IPv6, solicitation without options */
};

struct vrrp_nd {
        uint8_t mac[6];        /* from the target link-layer address option, or else from the frame */
        struct vrrp_ip target; /* the address that the sender claims to own */
        bool router, override;
};
/* Builds an unsolicited advertisement from the target address to ff02::1. */
void vrrp_nd_build(const struct vrrp_nd *nd, uint8_t frame[VRRP_ND_FRAME]);
/* Parses a neighbor advertisement, and validates its hop limit of 255, checksum and options (RFC 4861
 * section 7.1.2). Returns false for anything else, including packets with IPv6 extension headers. */
bool vrrp_nd_parse(const uint8_t *frame, size_t size, struct vrrp_nd *ret);
/* Builds a solicitation that asks for the owner of the target. Like duplicate address detection, it goes
 * from the unspecified address to the solicited-node group, and so changes no neighbor cache. */
void vrrp_nd_build_probe(const uint8_t mac[6], const struct vrrp_ip *target, uint8_t frame[VRRP_ND_PROBE]);

#endif
