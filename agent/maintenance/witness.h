/* etcd elects its leader by chance, and every write waits for the leader's processor and disk. A witness is
 * the weakest machine, so it hands the lead to a master. */
#ifndef AGENT_MAINTENANCE_WITNESS_H
#define AGENT_MAINTENANCE_WITNESS_H

struct config;
struct cluster_probe;
struct master_probe;

/* Pure. NULL while the masters in step are no majority by themselves: writes wait for a witness anyway then.
 */
const struct master_probe *witness_successor(const struct cluster_probe *l);

/* Where this machine is a witness and leads; says so on stdout, or why not on stderr. Not while somebody has
 * the turn: that master may be about to stop. Blocking. */
void witness_yield(const struct config *c);

#endif
