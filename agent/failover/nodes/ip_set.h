/* A sorted set of IP addresses. It starts zeroed. Pure. */
#ifndef AGENT_NODES_IP_SET_H
#define AGENT_NODES_IP_SET_H

#include "vrrp/protocol/ip.h"

struct ip_set {
        struct vrrp_ip *v;
        size_t n;
};
void ip_set_done(struct ip_set *s);

bool ip_set_has(const struct ip_set *s, const struct vrrp_ip *ip);
/* Adds an address, unless it is unset, the set already has `max` addresses, or memory runs out. Returns true
 * if the set has grown. */
bool ip_set_add(struct ip_set *s, const struct vrrp_ip *ip, size_t max);
void ip_set_remove(struct ip_set *s, const struct vrrp_ip *ip);

#endif
