/* The codec and authentication of the sealed transport's datagrams. Pure, except for libcrypto's HMAC
 * contexts, which the keyring holds. No memory is allocated per datagram. A datagram that fails
 * verification is counted and gets no reply. Each datagram names its source and destination by member id,
 * in addition to the IP addresses, so a datagram from A to B is rejected if an attacker reflects it to A
 * or forwards it to C.
 *
 * Datagrams are UDP unicast between listed members. The addresses and ports of both sides are fixed, so
 * each peer has one connected socket. Numbers are big-endian. A datagram is rejected if a reserved field
 * is not 0, or if its length differs from the length that its fields give. The columns are offset and size
 * in bytes:
 *
 *   0       3   "TRV"
 *   3       1   version: 1
 *   4       1   type: enum vrrp_seal_type
 *   5       1   reserved
 *   6       2   key id, 1 to 65535
 *   8       16  network
 *   24      4   group: VRID; 0: messages between the agents; above 255: a Service address
 *   28      8   source: member id
 *   36      8   destination: member id
 *   44      8   boot: random for each process (vrrp/protocol/session.h)
 *   52      8   sequence number, incremented for each destination and boot
 *   60      2   n: length of the body, 0 to 4000
 *   62      2   reserved
 *   64      n   body
 *   64 + n  32  tag: HMAC-SHA-256 of the preceding 64 + n bytes, with the key of that id
 *
 * The network field is the first 16 bytes of the SHA-256 of the concatenation of:
 *
 *   16  the first bytes of the SHA-256 of `clusterName`
 *   17  the lower of the two members' addresses: 4 or 6, then 16 bytes (IPv4: 4 bytes, then zeros)
 *   17  the higher address
 *
 * It is therefore the same in both directions. For clusterName "triarch standalone", 172.18.0.154 and
 * 172.18.0.155, it is a87962ba02a6d90aec6e5a03ace06753. tests/unit/seal_vectors.h has test vectors for
 * each type. */
#ifndef VRRP_PROTOCOL_SEAL_H
#define VRRP_PROTOCOL_SEAL_H

#include "vrrp/protocol/keyring.h"
#include "vrrp/protocol/lease.h"

enum {
        VRRP_SEAL_PORT = 7644,
        VRRP_SEAL_CLUSTER = 16,
        VRRP_SEAL_MAX = 4096,  /* whole datagram; only lists exceed the MTU and are fragmented */
        VRRP_SEAL_HEADER = 64, /* before the body */
        VRRP_SEAL_BODY = VRRP_SEAL_MAX - VRRP_SEAL_HEADER - VRRP_TAG_SIZE,
        VRRP_SEAL_NONCE = 8, /* the body of CHALLENGE and RESPONSE */
};
/* The offsets at which the socket filter finds the fields that are constant in all datagrams of one
 * member. */
enum {
        VRRP_SEAL_MAGIC = 0x54525601, /* "TRV", version 1 */
        VRRP_SEAL_AT_MAGIC = 0,
        VRRP_SEAL_AT_CLUSTER = 8,
        VRRP_SEAL_AT_SRC = 28,
        VRRP_SEAL_AT_DST = 36,
};
enum vrrp_seal_type {
        /* A VRRPv3 message (`election: priority`) with those VIPs that have the same family as the group's
         * first VIP. The checksum covers only the message (IPv4), or also a pseudo-header with zero
         * addresses (IPv6). */
        VRRP_SEAL_ADVERT = 0x01,
        VRRP_SEAL_CHALLENGE = 0x02, /* 8 random bytes, not 0; group 0 */
        VRRP_SEAL_RESPONSE = 0x03,  /* the bytes of the CHALLENGE; group 0 */
        VRRP_SEAL_LEASE = 0x10,     /* + enum vrrp_lease_type: vrrp/protocol/lease_wire.h */
        VRRP_SEAL_HEALTH = 0x20,    /* between agents, group 0: agent/failover/health/exchange_wire.h */
        VRRP_SEAL_PACK = 0x30,      /* messages of several groups, group 0: vrrp/protocol/pack.h */
};
struct vrrp_seal_header {
        uint8_t type;
        uint16_t key_id; /* set by decoding: the key that authenticated the datagram */
        uint8_t cluster[VRRP_SEAL_CLUSTER];
        uint32_t group; /* see above */
        uint64_t src, dst, boot, seq;
};
struct vrrp_sealed_datagram {
        struct vrrp_seal_header header;
        const uint8_t *body; /* points into the datagram */
        size_t size;
};
enum vrrp_seal_verdict {
        VRRP_SEAL_OK,
        VRRP_SEAL_BAD_FORM, /* length, magic, version, reserved fields */
        VRRP_SEAL_BAD_CLUSTER,
        VRRP_SEAL_BAD_MEMBER, /* not from src, or not to dst */
        VRRP_SEAL_BAD_KEY,    /* the key id is not in the keyring */
        VRRP_SEAL_BAD_TAG,
        VRRP_SEAL_N_VERDICTS,
};

/* Builds a datagram and authenticates it with the keyring's send key. Returns the length, or 0 if buf is
 * too small or libcrypto fails. */
size_t vrrp_seal(struct vrrp_keyring *ring, const struct vrrp_seal_header *h, const void *body, size_t size,
                 uint8_t *buf, size_t buf_size);
/* The header fields that all datagrams received on one socket must have. */
struct vrrp_seal_direction {
        const uint8_t *cluster; /* VRRP_SEAL_CLUSTER bytes */
        uint64_t src, dst;      /* the socket's peer, and this node */
};
/* Verifies and decodes a datagram. The cheap checks come first; the tag is compared last, in constant
 * time. */
enum vrrp_seal_verdict vrrp_seal_open(struct vrrp_keyring *ring, const struct vrrp_seal_direction *way,
                                      const uint8_t *datagram, size_t size, struct vrrp_sealed_datagram *ret);

#endif
