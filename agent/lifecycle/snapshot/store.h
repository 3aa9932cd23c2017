/* A directory with the snapshots of one node. They are named NODE-CLUSTER-TIME[-SERIES-TIME].tar.zst, or
 * .tar.zst.sealed if encrypted. All other files are left alone, including the snapshots of other nodes and
 * clusters, so a new cluster never deletes the snapshots of an old one.
 *
 * A snapshot that is not good has ".doubtful" or ".unusable" before ".tar.zst", so its verdict is known
 * without a key, and also on the share.
 *
 * The first TIME sorts the names. Up to 0.6.0, a name with a SERIES lacked it. Those releases need the last
 * TIME to list a snapshot, and scripts match "-SERIES-". */
#ifndef AGENT_SNAPSHOT_STORE_H
#define AGENT_SNAPSHOT_STORE_H

#include "agent/base/common/error.h"
#include "agent/lifecycle/snapshot/grade.h"
#include <stdint.h>

#define SNAPSHOT_SEALED_SUFFIX ".sealed"

enum snapshot_series {
        SNAPSHOT_DAILY,    /* no SERIES. Up to 0.5.0, the last two had such names too */
        SNAPSHOT_SHUTDOWN, /* "shutdown" */
        SNAPSHOT_EXTRA,    /* "extra": taken by another operation */
        SNAPSHOT_UPGRADE,  /* "upgrade-from-VERSION" */
};
enum snapshot_worth { /* in the order of deletion */
                      SNAPSHOT_EXPIRED,
                      /* A crowded disk loses these four. */
                      SNAPSHOT_FAILED,   /* it is not good */
                      SNAPSHOT_SAME_DAY, /* its day has a later snapshot */
                      SNAPSHOT_FUTURE,   /* taken before the clock went back */
                      SNAPSHOT_HISTORY,
                      SNAPSHOT_LAST_RESORT, /* deleted only if the new snapshot does not fit otherwise */
                      SNAPSHOT_PINNED,
};

struct snapshot_store {
        const char *dir;    /* includes the root */
        const char *prefix; /* "NODE-CLUSTER", with 8 digits of the cluster ID */
        bool sealed;
        uint64_t reserve;            /* bytes that must stay free on the file system */
        enum snapshot_series series; /* of the new snapshot */
        const char *version;         /* with SNAPSHOT_UPGRADE */
        enum snapshot_grade grade;   /* of the new snapshot. One that is not good displaces no good one */
};
struct snapshot_entry {
        char name[NAME_MAX + 1];
        int64_t time_s; /* parsed from the name */
        uint64_t size;
        enum snapshot_series series; /* only in a store with a prefix */
        char version[64];            /* with SNAPSHOT_UPGRADE */
        enum snapshot_worth worth;   /* set by retention.h */
        enum snapshot_grade grade;   /* parsed from the name. Earlier releases marked no failures */
        int64_t modified_s;
};
struct snapshot_list { /* newest first */
        struct snapshot_entry *v;
        size_t n;
};
void snapshot_list_done(struct snapshot_list *l);
/* Returns the first snapshot with this grade, or NULL. Borrowed. */
const struct snapshot_entry *snapshot_list_newest(const struct snapshot_list *l, enum snapshot_grade grade);

/* Adds the verdict to a path from snapshot_store_name(), unless it is good. */
void snapshot_store_mark(char path[PATH_MAX], enum snapshot_grade grade);
/* Formats the path of a snapshot taken at `time_s`, as if it were good. Returns 0 or -ENAMETOOLONG. */
int snapshot_store_name(const struct snapshot_store *s, int64_t time_s, char out[PATH_MAX]);
/* Lists the snapshots of all series. If s->prefix is NULL, lists those of all nodes, encrypted or not. A
 * missing directory gives an empty list. */
[[nodiscard]] int snapshot_store_list(const struct snapshot_store *s, struct snapshot_list *ret,
                                      struct error *e);
/* Lists them in the order of deletion (retention.h), without the new snapshot of `now_s`. */
[[nodiscard]] int snapshot_store_rank(const struct snapshot_store *s, int64_t now_s,
                                      struct snapshot_list *ret, struct error *e);
/* Deletes snapshots until `need` bytes fit, but neither the newest nor a pinned one. If that cannot free
 * enough space, deletes nothing and returns -ENOSPC. Otherwise returns how many had not expired yet, without
 * the failed ones and those whose day has another. */
[[nodiscard]] int snapshot_store_make_room(const struct snapshot_store *s, int64_t now_s, uint64_t need,
                                           struct error *e);
/* Deletes what snapshot_retention_surplus() counts, after the snapshot of `now_s` was saved. */
[[nodiscard]] int snapshot_store_prune(const struct snapshot_store *s, int64_t now_s, int64_t excess,
                                       uint64_t allowance, struct error *e);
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
