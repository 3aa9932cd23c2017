/* Snapshot download from one etcd member through its maintenance API. The database is streamed and never
 * held in memory as a whole. It needs no quorum, and works with etcd 3.4 to 3.7. */
#ifndef AGENT_CLIENTS_ETCD_SNAPSHOT_H
#define AGENT_CLIENTS_ETCD_SNAPSHOT_H

#include "agent/base/clients/etcd.h"

/* The state of a member's local store, which is also available without a quorum. */
struct etcd_store {
        uint64_t cluster, member, revision, keys;
};
[[nodiscard]] int etcd_store_now(const struct etcd_client *c, struct etcd_store *ret, struct error *e);

/* The stream has the format of `etcdctl snapshot save`: the database, followed by its SHA-256 hash. */
enum { ETCD_SNAPSHOT_HASH = 32 };
struct etcd_snapshot_to {
        /* size() is called once before the first data, with the total size including the hash. Either
         * callback aborts the transfer by returning a negative errno. */
        int (*size)(void *userdata, uint64_t size);
        int (*data)(void *userdata, const void *data, size_t size);
        void *userdata;
};
/* A decoder for the sequence of etcd's SnapshotResponse messages. Pure. */
struct etcd_transfer;
int etcd_transfer_new(const struct etcd_snapshot_to *to, struct etcd_transfer **ret);
/* Processes one message. Returns 0, -EBADMSG, or the error of a callback in `to`. */
int etcd_transfer_take(void *transfer, const uint8_t *data, size_t size);
/* Tests whether all data has arrived and matches the hash. May be called only once. */
bool etcd_transfer_whole(struct etcd_transfer *t);
void etcd_transfer_free(struct etcd_transfer *t);
DEFINE_CLEANUP(struct etcd_transfer *, etcd_transfer_free)

/* Downloads a snapshot. Returns 0 if it is complete and matches its hash, or -EBADMSG if it is truncated
 * or corrupt. Other errors are as in agent/base/clients/etcd.h. The error of a callback in `to` is returned
 * without setting *e. */
[[nodiscard]] int etcd_snapshot(const struct etcd_client *c, const struct etcd_snapshot_to *to,
                                struct error *e);

#endif
