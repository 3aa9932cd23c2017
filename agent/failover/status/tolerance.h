/* The failure tolerance for the verdict (verdict.h). Pure. */
#ifndef AGENT_HEALTH_TOLERANCE_H
#define AGENT_HEALTH_TOLERANCE_H

#include "agent/failover/status/verdict.h"

/* Returns how many more masters can fail, whichever they are, before etcd loses its quorum, the VIP election
 * loses its majority, the VIP may end up without a working API server, or no scheduler or controller manager
 * is left. The result can be negative.
 *
 * A master that is unhealthy or in maintenance may still have a working etcd member; it is only counted if
 * `optimistic` is set. The same applies to a component whose check is disabled, and to a master that fails a
 * takeover check. */
int status_tolerance(const struct status_cluster *c, bool optimistic);

/* Tells whether the master's etcd member and API server pass their checks, and are not about to restart. */
bool status_master_works(const struct status_master *m);
bool status_master_may_serve(const struct status_master *m); /* it has an API server that may work */
bool status_master_may_hold_vip(const struct status_master *m);
/* Tells whether a rollout explains the problem, because it gives the masters a new VIP one at a time. */
bool status_problem_is_planned(const struct status_cluster *c, const struct takeover_problem *p);
/* Tells whether some master cannot check its scheduler and controller manager. */
bool status_components_are_unchecked(const struct status_cluster *c);

#endif
