/* The detour to the maintenance lock through another master's etcd member. The master with a bad disk is the
 * one that needs maintenance, but its own member answers too late. Reads are linearizable and writes are
 * conditional, so any member gives the same results. Blocks for a few seconds at most. */
#ifndef AGENT_MAINTENANCE_DETOUR_H
#define AGENT_MAINTENANCE_DETOUR_H

#include "agent/lifecycle/maintenance/facts.h"

/* Sets or clears x->detour. A member that is down or has no leader is bypassed only `by_operator`, because a
 * rollout takes that as a sign that its step broke etcd. */
void detour_choose(const struct config *c, bool by_operator, struct facts_etcd *x);
/* Works like facts_etcd_init() for a command that needs no particular member: x->client takes the detour. */
[[nodiscard]] int detour_open(struct facts_etcd *x, const struct config *c, struct error *e);

#endif
