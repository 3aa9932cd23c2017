/* The correction of vip.interface in memory, after the node IP has moved to another interface. */
#ifndef AGENT_CONFIG_FOLLOW_H
#define AGENT_CONFIG_FOLLOW_H

#include "agent/base/config/settings.h"
#include "vrrp/link/locate.h"

/* Returns what the configuration says about the group's node IP. The group need not be resolved. */
struct vrrp_attachment config_attachment(const struct config *c, const struct vip_config *v);
/* Writes the name of the group's interface without a label, or "" if it has none yet. */
void config_interface_name(const struct vip_config *v, char ret[IF_NAMESIZE]);
/* Replaces v->interface with a result of vrrp_locate(), unless the group would conflict with another one
 * there. Returns true if the group has moved. */
bool config_move_group(const struct config *c, struct vip_config *v, const char *interface);
/* Locates and moves all groups, but only on a node that has been set up. Before that, a wrong interface is a
 * mistake that the operator must see. */
void config_follow_node_ips(struct config *c);

#endif
