/* The codec for the body of a PACK datagram (vrrp/protocol/seal.h), which carries the messages of several
 * groups to one peer. Pure. Every release that has the groups of Service addresses knows this type. Other
 * groups use it only for a peer that has sent a PACK itself.
 *
 * The body is a sequence of messages. Numbers are big-endian. The columns are offset and size in bytes:
 *
 *   0  4  group, not 0
 *   4  1  type: enum vrrp_seal_type
 *   5  2  n: length of the body
 *   7  n  body */
#ifndef VRRP_PROTOCOL_PACK_H
#define VRRP_PROTOCOL_PACK_H

#include "vrrp/protocol/bytes.h"

enum { VRRP_PACK_MAX = 1136 }; /* the whole datagram fits IPv6's minimum MTU */

struct vrrp_packed {
        uint32_t group;
        uint8_t type;
        const uint8_t *body;
        size_t size;
};
struct vrrp_pack { /* all 0: empty */
        size_t size;
        uint8_t v[VRRP_PACK_MAX];
};

/* Appends a message. Returns false, and changes nothing, if the message does not fit. */
bool vrrp_pack_add(struct vrrp_pack *p, const struct vrrp_packed *m);
/* Reads the next message, whose body points into the reader's buffer. Returns false at the end, or with
 * r->bad set if the message is invalid. */
bool vrrp_pack_next(struct vrrp_reader *r, struct vrrp_packed *ret);

#endif
