/* The codec for the bodies of lease messages in authenticated datagrams (vrrp/protocol/seal.h). Pure. The
 * format is strict, because a member must not act on a message that it understands only in part. Fields
 * therefore cannot be added; a later release must use new message types.
 *
 * All messages start with the same fields, and CLAIM, RESIGN and NACK have additional ones. Numbers are
 * big-endian, and reserved fields are 0. The columns are offset and size in bytes:
 *
 *   0   8   generation of the sender's list, starting at 1
 *   8   1   class: 0 healthy, 1 degraded, 2 failed
 *   9   1   priority, 1 to 255
 *   10  1   flags: 1 active (CLAIM), 2 preempt (PROBE, YES), 4 in standby or a witness (all types)
 *   11  1   reserved
 *   12  4   number of the claim within its ballot (CLAIM, ACK) or of the probe (PROBE, YES)
 *   16  32  ballot: its number (8), member id (8), boot (8), count (4), reserved (4)
 *   48  8   CLAIM: id of the member that resigned, 0: none. RESIGN: the successor, 0: none
 *   56  32  CLAIM: the released ballot, 0 if none
 *   48  8   NACK: number of members, 1 to 16 (1), reserved (7); then for each member:
 *
 *   8   member id, neither 0 nor all ones
 *   1   address family: 4 or 6
 *   1   flags: 1 witness
 *   1   reserved
 *   1   length of the name, at most 63
 *   16  address; IPv4 uses the first 4 bytes, and the rest is 0
 *   n   name, without spaces or control characters
 *
 * CLAIM, ACK, RESIGN and PREEMPT carry a ballot whose number is not 0. In CLAIM and RESIGN it is the
 * sender's own ballot. A type that does not use the number or the ballot sets it to 0. A list contains no
 * duplicate id or address, and has the same generation as the message. */
#ifndef VRRP_PROTOCOL_LEASE_WIRE_H
#define VRRP_PROTOCOL_LEASE_WIRE_H

#include "vrrp/protocol/lease.h"

/* Encodes a message. Flags and the fields after the ballot are sent only for the types that use them, and
 * otherwise decode as 0. m->rank.id decodes as m->src. Returns the length, or 0 if buf is too small or
 * vrrp_lease_wire_decode() would reject the message. */
size_t vrrp_lease_wire_encode(const struct vrrp_lease_msg *m, uint8_t *buf, size_t size);
/* Decodes a message. The member list of a NACK is stored in `list`, and m->list points to it. Returns
 * false unless the body is exactly one message of that type with every field in range. */
bool vrrp_lease_wire_decode(enum vrrp_lease_type type, uint64_t src, const uint8_t *body, size_t size,
                            struct vrrp_list *list, struct vrrp_lease_msg *m);

#endif
