/* Care of the member of etcd at the client's endpoint. All of it works under the alarm NOSPACE, too.
 * Blocking; errors as in agent/clients/etcd.h. */
#ifndef AGENT_CLIENTS_ETCD_MAINTENANCE_H
#define AGENT_CLIENTS_ETCD_MAINTENANCE_H

#include "agent/clients/etcd.h"
#include "agent/clients/etcd_space.h"

int etcd_space_ask(const struct etcd_client *c, struct etcd_space *ret, struct error *e);
/* Tells whether the member is sending a snapshot. False if its metrics cannot be read. */
bool etcd_sends_snapshot(const struct etcd_client *c);
/* Only the leader takes this call. Returns when that voter leads. */
int etcd_move_leader(const struct etcd_client *c, uint64_t to, struct error *e);
/* Drops the history before that revision on all members; returns when this one has. 0 also if it was so. */
int etcd_compact(const struct etcd_client *c, uint64_t revision, struct error *e);
/* Writes its file anew. It answers no read and applies no write meanwhile, and goes on if the caller ends. */
int etcd_defragment(const struct etcd_client *c, struct error *e);
/* Ends the alarm NOSPACE of all members, and no other alarm. */
int etcd_end_nospace(const struct etcd_client *c, struct error *e);

#endif
