/* A directory of snapshots that one node makes day by day: NODE-CLUSTER-TIME.tar.zst, sealed ones
 * .tar.zst.sealed. Other files in it are left alone, those of other nodes and clusters among them: what is
 * left of an old cluster never gives way to a new one. */
#ifndef AGENT_SNAPSHOT_STORE_H
#define AGENT_SNAPSHOT_STORE_H

#include "agent/base/error.h"
#include <stdint.h>

struct snapshot_store {
        const char *dir;    /* a real path */
        const char *prefix; /* "NODE-CLUSTER", 8 digits of its id */
        bool sealed;
        unsigned free_percent; /* of its file system, which stays free */
};
struct snapshot_entry {
        char name[NAME_MAX + 1];
        int64_t time_s; /* by its name */
        uint64_t size;
};
struct snapshot_list { /* the newest first */
        struct snapshot_entry *v;
        size_t n;
};
void snapshot_list_done(struct snapshot_list *l);

/* The name of one that is made now. -ENAMETOOLONG. */
int snapshot_store_name(const struct snapshot_store *s, int64_t time_s, char out[PATH_MAX]);
/* prefix NULL: all, sealed or not. A missing directory has none. */
int snapshot_store_list(const struct snapshot_store *s, struct snapshot_list *ret, struct error *e);
/* Old ones go until `need` bytes fit. The newest stays; where that would not do, all do: -ENOSPC. */
int snapshot_store_make_room(const struct snapshot_store *s, uint64_t need, struct error *e);
int snapshot_store_prune(const struct snapshot_store *s, size_t keep, struct error *e);
/* What killed writers have left. */
void snapshot_store_sweep(const struct snapshot_store *s);

/* kubeadm's copies of etcd's data, of which it makes one at each upgrade, and removes none. */
struct snapshot_forgotten {
        char path[PATH_MAX]; /* without the root */
        int64_t time_s;
        uint64_t size; /* on the disk */
};
/* How many; the first `room` of them into ret. */
size_t snapshot_forgotten(const char *root, struct snapshot_forgotten *ret, size_t room);

#endif
