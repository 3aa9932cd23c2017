/* The test whether a node IP is still in use on this master's link. A firewall does not filter ARP or
 * neighbor discovery, so it cannot cause that result. */
#ifndef AGENT_CHECK_ADDRESS_H
#define AGENT_CHECK_ADDRESS_H

/* Returns true only if the address is in the subnet of a local interface, and no host answers for it. Needs
 * CAP_NET_RAW. Blocks for up to two seconds. */
bool check_address_is_unused(const char *address);

#endif
