/* This machine's IP addresses. getifaddrs() alone is not enough: it reports an IPv4 address under its label
 * ("eth0:1") instead of its interface, and omits the flags that tell how long an address lasts. */
#ifndef AGENT_CONFIG_LOCAL_ADDRESSES_H
#define AGENT_CONFIG_LOCAL_ADDRESSES_H

#include "vrrp/protocol/ip.h"
#include <net/if.h>

enum address_kind { /* in the order of their suitability as a node IP */
                    ADDRESS_STATIC,
                    ADDRESS_DYNAMIC,    /* has a lifetime, as from DHCP or a router advertisement */
                    ADDRESS_NO_SUBNET,  /* a static /32 or /128, which is how most programs add a VIP */
                    ADDRESS_TENTATIVE,  /* duplicate address detection has not finished */
                    ADDRESS_DEPRECATED, /* its preferred lifetime has expired */
                    ADDRESS_TEMPORARY,  /* RFC 8981 */
                    ADDRESS_MANAGED,    /* a VIP or Service address that triarch added */
                    ADDRESS_DUPLICATE,  /* another host has it */
};

struct local_address {
        char interface[IF_NAMESIZE], label[IF_NAMESIZE]; /* equal, unless the address has its own label */
        struct vrrp_ip ip;                               /* none: the entry only names an interface */
        uint8_t prefix;
        enum address_kind kind;
        bool up, loopback; /* of the interface */
};
struct local_addresses { /* in the kernel's order */
        struct local_address *v;
        size_t n;
};

/* Reads the addresses. Returns 0 or a negative errno; *ret needs local_addresses_done() in both cases. */
int local_addresses_read(struct local_addresses *ret);
/* Does the same for a result of getifaddrs(). An address that the kernel no longer has counts as static. */
struct ifaddrs;
int local_addresses_from(const struct ifaddrs *list, struct local_addresses *ret);
void local_addresses_done(struct local_addresses *all);

/* Returns the first entry with this address, or NULL. */
const struct local_address *local_addresses_find(const struct local_addresses *all, const struct vrrp_ip *ip);
/* Returns the source address of connections to the neighbors of `a`, or none if it is unknown. Sends no
 * packet. */
struct vrrp_ip local_addresses_source(const struct local_addresses *all, const struct local_address *a);
bool local_address_subnet_has(const struct local_address *a, const struct vrrp_ip *ip);

/* Turns the label "eth0:1" into "eth0". Linux allows no colon in the name of an interface. */
void local_label_strip(char *name);

#endif
