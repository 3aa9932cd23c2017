/* The leader election lease of kube-controller-manager, which does not release it when it exits. No
 * controller runs until the lease has expired after 15 seconds, so Services keep stale endpoints and drains
 * wait. */
#ifndef AGENT_ROLLOUT_LEADER_LEASE_H
#define AGENT_ROLLOUT_LEADER_LEASE_H

#include <jansson.h>
#include <time.h>

/* Returns the merge patch that releases the lease, which applies only to the version that was read. Returns
 * NULL unless a process on `host` holds the lease, and has not renewed it after `exited`. Pure. */
json_t *leader_lease_patch(const json_t *lease, const char *host, time_t exited);

/* Releases the lease if its holder was this master's controller manager, which had exited by that time.
 * Blocks for at most a few seconds, and ignores errors. */
void leader_lease_release(const char *node, time_t exited);

#endif
