/* The members' votes against silent nodes. Pure.
 *
 * Each member has one key in a ConfigMap: its node name. The value is its ballot: a serial number, and the
 * names of the nodes that do not answer it, separated by blanks. A member writes only while it has a suspect.
 * The response to that write has the other ballots, so a member without an etcd quorum gets no votes.
 *
 * While an admission webhook for the ConfigMap is down, the members use a fallback: the annotations
 * NODE/ballot of a Lease. Webhooks rarely match Leases, because the control plane's leader election needs
 * them.
 *
 * COMPAT(0.7.0): it votes in the ConfigMap. Otherwise, the Lease alone would do. */
#ifndef AGENT_NODES_BALLOT_H
#define AGENT_NODES_BALLOT_H

#include "agent/failover/nodes/cache.h"

/* Builds the merge patch that stores this member's ballot. Returns NULL if memory runs out. */
json_t *ballot_patch(const struct cache *c, const char *own_node, int64_t now_ms);
/* Converts that patch for the fallback. */
json_t *ballot_fallback_patch(const json_t *patch, const char *own_node);
/* Sets the votes of each node from the ConfigMap or the Lease, or to 0 if that is NULL. `previous_ms` is the
 * time at which the previous successful exchange began, or 0 if it used the other object. */
void ballot_count(struct cache *c, const char *own_node, const json_t *ballots, int64_t previous_ms,
                  int64_t now_ms);
/* Counts the masters and witnesses, whether they are running or not. */
unsigned ballot_members(const struct cache *c, const char *own_node);

/* Checks the agent's status report (may be NULL) for evidence against a verdict: the agent on that machine
 * is reachable, or this member is in a minority partition. */
bool ballot_agent_vetoes(const json_t *report, const char *node);

#endif
