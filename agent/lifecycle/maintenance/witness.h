/* Transfer of the etcd leadership away from a witness. etcd elects its leader at random, and every write
 * waits for the leader's CPU and disk. A witness is the weakest machine, so it hands the leadership to a
 * master. */
#ifndef AGENT_MAINTENANCE_WITNESS_H
#define AGENT_MAINTENANCE_WITNESS_H

struct config;
struct handover_master;
struct handover_masters;

/* Chooses the new leader. Returns NULL while the masters that are in sync do not form a majority by
 * themselves, because writes then wait for a witness anyway. Pure. */
const struct handover_master *witness_successor(const struct handover_masters *all);

/* Transfers the leadership if this machine is a witness and the leader. Reports success on stdout and
 * failure on stderr. Does nothing while a master holds the maintenance lock, because that master may be
 * about to stop. Blocking. */
void witness_yield(const struct config *c);

#endif
