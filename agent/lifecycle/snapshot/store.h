/* A directory with the daily snapshots of one node. They are named NODE-CLUSTER-TIME.tar.zst, or
 * .tar.zst.sealed if encrypted. All other files are left alone, including the snapshots of other nodes and
 * clusters, so a new cluster never deletes the snapshots of an old one. */
#ifndef AGENT_SNAPSHOT_STORE_H
#define AGENT_SNAPSHOT_STORE_H

#include "agent/base/common/error.h"
#include <stdint.h>

struct snapshot_store {
        const char *dir;    /* includes the root */
        const char *prefix; /* "NODE-CLUSTER", with 8 digits of the cluster ID */
        bool sealed;
        uint64_t reserve; /* bytes that must stay free on the file system */
        size_t kept;      /* how many snapshots daily.h keeps */
};
struct snapshot_entry {
        char name[NAME_MAX + 1];
        int64_t time_s; /* parsed from the name */
        uint64_t size;
};
struct snapshot_list { /* newest first */
        struct snapshot_entry *v;
        size_t n;
};
void snapshot_list_done(struct snapshot_list *l);

/* Formats the path of a snapshot taken at `time_s`. Returns 0 or -ENAMETOOLONG. */
int snapshot_store_name(const struct snapshot_store *s, int64_t time_s, char out[PATH_MAX]);
/* Lists the snapshots. If s->prefix is NULL, lists all of them, encrypted or not. A missing directory
 * gives an empty list. */
int snapshot_store_list(const struct snapshot_store *s, struct snapshot_list *ret, struct error *e);
/* Deletes the oldest snapshots until `need` bytes fit, but never the newest one. If that cannot free
 * enough space, deletes nothing and returns -ENOSPC. */
int snapshot_store_make_room(const struct snapshot_store *s, uint64_t need, struct error *e);
/* Deletes all but the newest `keep` snapshots. The file named `spared` stays too: a snapshot that was just
 * saved looks older than those that were taken while the clock was ahead. */
int snapshot_store_prune(const struct snapshot_store *s, size_t keep, const char *spared, struct error *e);
/* Returns how many snapshots to keep so that `excess` bytes become free. That is at least two, and all that
 * fit into `allowance` bytes, because deleting small ones gains nothing. Pure. */
size_t snapshot_list_affordable(const struct snapshot_list *l, int64_t excess, uint64_t allowance);
/* Removes the temporary files that killed writers have left behind. */
void snapshot_store_sweep(const struct snapshot_store *s);

/* A copy of etcd's data that kubeadm has left behind. kubeadm makes one at each upgrade and never removes
 * them. */
struct snapshot_orphan {
        char path[PATH_MAX]; /* without the root */
        int64_t time_s;
        uint64_t size; /* disk usage in bytes */
};
/* Finds kubeadm's copies. Returns their number, and stores the first `room` of them in `ret`. */
size_t snapshot_orphan(const char *root, struct snapshot_orphan *ret, size_t room);

#endif
