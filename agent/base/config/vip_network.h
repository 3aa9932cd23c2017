/* The networks that the VIPs' prefix lengths describe. Pure. */
#ifndef AGENT_CONFIG_VIP_NETWORK_H
#define AGENT_CONFIG_VIP_NETWORK_H

#include "agent/base/config/settings.h"

/* Returns the first VIP of the address's family if the address is in the network of no VIP. Returns NULL if
 * it is in one, or if the networks of its family are unknown. */
const struct vip_address *config_outside_vip_network(const struct vip_config *v, const struct vrrp_ip *ip);

#endif
