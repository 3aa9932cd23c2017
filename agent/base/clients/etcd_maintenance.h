/* Maintenance calls for the etcd member at the client's endpoint. All of them also work while the NOSPACE
 * alarm is raised. Calls block, and errors are as in agent/base/clients/etcd.h. */
#ifndef AGENT_CLIENTS_ETCD_MAINTENANCE_H
#define AGENT_CLIENTS_ETCD_MAINTENANCE_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/etcd_space.h"

[[nodiscard]] int etcd_space_ask(const struct etcd_client *c, struct etcd_space *ret, struct error *e);
/* Tests whether the member is sending a snapshot. Returns false if its metrics cannot be read. */
bool etcd_sends_snapshot(const struct etcd_client *c);
/* Transfers leadership to the voter `to`, and returns once that voter is the leader. Only the leader
 * accepts this call. */
[[nodiscard]] int etcd_move_leader(const struct etcd_client *c, uint64_t to, struct error *e);
/* Compacts the history before `revision` on all members, and returns once this member has finished. Also
 * returns 0 if the history was already compacted. */
[[nodiscard]] int etcd_compact(const struct etcd_client *c, uint64_t revision, struct error *e);
/* Rewrites the member's database file. The member serves no reads and applies no writes in the meantime,
 * and it continues even if the caller exits. */
[[nodiscard]] int etcd_defragment(const struct etcd_client *c, struct error *e);
/* Clears the NOSPACE alarm of all members. Other alarms stay raised. */
[[nodiscard]] int etcd_disarm_nospace(const struct etcd_client *c, struct error *e);

#endif
