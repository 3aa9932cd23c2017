/* Another master's maintenance state in etcd, for the code that removes that master. Blocking. Errors are
 * as in agent/base/clients/etcd.h, with *e; -EPROTO means that a newer release wrote the lock record. */
#ifndef AGENT_REMOVE_PEER_LOCK_H
#define AGENT_REMOVE_PEER_LOCK_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"
#include "agent/lifecycle/maintenance/lock_record.h"

/* Reads the lock record and its revision. Both are zero if there is no record. */
[[nodiscard]] int peer_lock_read(const struct etcd_client *c, struct lock_record *ret, uint64_t *ret_revision,
                                 struct error *e);
/* Reads who holds the lock and what it may stop. Returns 1 if ret->node holds it, or 0 if it is free. */
[[nodiscard]] int peer_lock_holder(const struct etcd_client *c, struct lock_record *ret, struct error *e);
/* Does the same through this machine's etcd client, and returns only the name in `out`. */
[[nodiscard]] int peer_lock_holder_name(const struct config *c, unsigned timeout_ms, char *out, size_t size,
                                        struct error *e);

/* Releases the lock if `node` holds it for `step`, and then returns 1. A NULL step stands for any, and also
 * drops the node's failed changes. */
[[nodiscard]] int peer_lock_release(const struct etcd_client *c, const char *node, const char *step,
                                    struct error *e);
/* Deletes the state of a master that is no longer a member: its lock, its failed changes, its maintenance
 * status and its certificate status. Another master's lock is kept. Idempotent. Returns 1 if that master
 * held the lock, or 0. */
[[nodiscard]] int peer_lock_forget(const struct etcd_client *c, const char *node, struct error *e);

#endif
