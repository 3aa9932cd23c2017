/* The lock that keeps a snapshot and a defragmentation of the local etcd member apart. A defragmentation
 * waits for open read transactions, and blocks every request meanwhile. */
#ifndef AGENT_SNAPSHOT_DATA_LOCK_H
#define AGENT_SNAPSHOT_DATA_LOCK_H

#include "agent/base/config/settings.h"
#include <sys/file.h>

/* Takes the lock; `how` is the operation of flock(2), LOCK_SH for a snapshot. Returns the descriptor that
 * holds the lock, or a negative errno, e.g. if this machine has no etcd data directory. */
int snapshot_data_lock(const char *root, const struct config *c, int how);

#endif
