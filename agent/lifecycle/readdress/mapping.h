/* The mapping from a cluster's old IP addresses to its new ones. Pure. Its text has one pair on each line:
 *
 *      192.0.2.11               10.1.0.11             # a node IP
 *      192.0.2.10/24            10.1.0.10/22          # the VIP, whose prefix length changes
 *      192.0.2.50-192.0.2.53    10.1.0.50-10.1.0.53   # a range
 *
 * An address that is not listed stays. A new address may also be an old one, so applying a mapping twice
 * differs from applying it once. */
#ifndef AGENT_READDRESS_MAPPING_H
#define AGENT_READDRESS_MAPPING_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/ip.h"

enum { MAPPING_MAX = 8192, MAPPING_TEXT_MAX = 1 << 20, MAPPING_DIGEST = 16 };

struct mapping_pair {
        struct vrrp_ip from, to;
        uint8_t from_prefix, to_prefix; /* 0: not given */
        unsigned line;
};
struct mapping {
        struct mapping_pair *v; /* owned; sorted by `from` */
        size_t n;
};
void mapping_done(struct mapping *m);

/* Parses a text; `file` names it in messages. Returns 0, or a negative errno with *e. *ret needs
 * mapping_done() in every case. */
[[nodiscard]] int mapping_parse(const char *text, size_t size, const char *file, struct mapping *ret,
                                struct error *e);
/* Returns a malloc'ed text that parses to the same mapping, or NULL if out of memory. */
char *mapping_render(const struct mapping *m);
/* Formats a digest of the addresses that change. Their notation and order do not matter. */
void mapping_digest(const struct mapping *m, char out[MAPPING_DIGEST + 1]);

/* Return the pair with this old or new address, or NULL. */
struct mapping_pair *mapping_from(const struct mapping *m, const struct vrrp_ip *ip);
struct mapping_pair *mapping_to(const struct mapping *m, const struct vrrp_ip *ip);
struct vrrp_ip mapping_ip(const struct mapping *m, const struct vrrp_ip *ip);
/* Tells whether the mapping is its own reverse and moves no master. Nothing then shows whether a second
 * command repeats the move or reverses it. */
bool mapping_is_ambiguous(const struct mapping *m, const struct vrrp_ip *masters, size_t n);
/* Extends a copy to a permutation, so that different addresses stay different even if they are not listed.
 * Returns 0 or -ENOMEM. */
int mapping_permutation(const struct mapping *m, struct mapping *ret);

/* Tells whether an address can appear in a mapping: it is not a wildcard, loopback or multicast address. */
bool mapping_is_host_address(const struct vrrp_ip *ip);

/* ---- mapping_text.c ---- */

/* Replaces the addresses in a text, and the networks of the pairs that have both prefix lengths. Image names
 * stay, because the runtime stores the images under them. Returns a malloc'ed text, or NULL. */
char *mapping_apply(const struct mapping *m, const char *text);
/* Returns a pair whose old address is in the text and is no longer in use, or NULL. */
const struct mapping_pair *mapping_find_stale(const struct mapping *m, const char *text);
/* Finds an address that changes, an unlisted address in a network that a VIP leaves, or a CIDR that a listed
 * address leaves. Writes `out` only if it returns true. */
enum { MAPPING_WORD = 64 };
bool mapping_find_outdated(const struct mapping *m, const char *text, char out[MAPPING_WORD]);

#endif
