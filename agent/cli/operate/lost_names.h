/* The names in `cluster readdress --lost`. A move knows the masters only by their old node IPs. Pure. */
#ifndef AGENT_CLI_OPERATE_LOST_NAMES_H
#define AGENT_CLI_OPERATE_LOST_NAMES_H

#include "agent/lifecycle/readdress/mapping.h"
#include "vrrp/protocol/list.h"

/* Replaces each name of a master in the list `lost` with its old node IP, and keeps all other words.
 * `applied` is the mapping that may already have changed the addresses in `masters`, or NULL. Returns 0 with
 * a malloc'ed *ret, or a negative errno with *e. */
[[nodiscard]] int lost_names_resolve(const char *lost, const struct vrrp_list *masters,
                                     const struct mapping *applied, char **ret, struct error *e);

#endif
