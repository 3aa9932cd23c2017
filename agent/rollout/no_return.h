/* The point of no return of an upgrade, as etcd itself tells it: all members have the plan's new minor
 * version. The last member brings that about, or its removal. Errors as in agent/clients/etcd.h. */
#ifndef AGENT_ROLLOUT_NO_RETURN_H
#define AGENT_ROLLOUT_NO_RETURN_H

#include "agent/rollout/plan.h"

/* Sets the plan's "members": who is asked when this member fails of the new version. */
int no_return_prepare(json_t *plan, const struct etcd_client *etcd, struct error *e);
/* 1 or 0; 0 also where etcd keeps its minor. */
int no_return_is_passed(const json_t *plan, const struct etcd_client *etcd, struct error *e);

#endif
