/* The codec for ARP messages about one IPv4 address, as Ethernet frames (RFC 826, RFC 5227). Pure. */
#ifndef VRRP_LINK_ARP_H
#define VRRP_LINK_ARP_H

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>

enum { VRRP_ARP_FRAME = 42 };

struct vrrp_arp {
        uint8_t sender_mac[6], target_mac[6];
        struct in_addr sender, target;
};
/* Builds an ARP request in an Ethernet broadcast frame. */
void vrrp_arp_build(const struct vrrp_arp *a, uint8_t frame[VRRP_ARP_FRAME]);
void vrrp_arp_build_reply(const struct vrrp_arp *a, uint8_t frame[VRRP_ARP_FRAME]); /* likewise */
/* Parses a request or reply for IPv4 over Ethernet. Returns false for anything else. */
bool vrrp_arp_parse(const uint8_t *frame, size_t size, struct vrrp_arp *ret);

#endif
