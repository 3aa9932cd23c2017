/* The pool of addresses for Services of type LoadBalancer (serviceAddresses), as a value. Pure. */
#ifndef AGENT_CONFIG_POOL_H
#define AGENT_CONFIG_POOL_H

#include "vrrp/protocol/ip.h"

enum { POOL_MAX = 16, POOL_RANGE_SIZE = 2 * INET6_ADDRSTRLEN };

struct pool {
        struct vrrp_ip v[POOL_MAX]; /* ascending, IPv4 first, without duplicates */
        size_t n;
};

/* Adds the comma-separated entries of `text`: addresses, ranges ("FIRST-LAST") and CIDRs. Returns NULL, or
 * the reason as a predicate: "must be ...". After an error, the pool may have some of the addresses. */
const char *pool_add(struct pool *p, const char *text);
/* Formats the consecutive addresses from index `first` as one entry, and returns the index after them. */
size_t pool_range(const struct pool *p, size_t first, char out[POOL_RANGE_SIZE]);
/* Returns the index of the address, or -1. */
int pool_find(const struct pool *p, const struct vrrp_ip *ip);
bool pool_has_family(const struct pool *p, uint8_t family);

/* Returns the group number of the address's lease (vrrp/protocol/seal.h). It depends only on the address,
 * so masters with different pools still compete for the same lease. It is never a virtualRouterID. */
uint32_t pool_lease_group(const struct vrrp_ip *ip);

#endif
