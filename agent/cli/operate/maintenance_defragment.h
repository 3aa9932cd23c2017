/* The `triarch maintenance defragment` command. */
#ifndef AGENT_CLI_OPERATE_MAINTENANCE_DEFRAGMENT_H
#define AGENT_CLI_OPERATE_MAINTENANCE_DEFRAGMENT_H

#include "agent/base/config/settings.h"

/* Defragments the local etcd member under the maintenance lock. With `force`, if etcd is full, it does not
 * wait for members that are down. */
int maintenance_defragment(const struct config *c, bool force, struct error *e);

#endif
