/* The state that daily.c and copy.c share while they add one snapshot to a series. Private to this folder. */
#ifndef AGENT_SNAPSHOT_RUN_H
#define AGENT_SNAPSHOT_RUN_H

#include "agent/lifecycle/snapshot/daily.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/lifecycle/snapshot/store.h"

struct snapshot_run {
        const char *root;
        const struct config *config;
        snapshot_warn_fn warn;
        struct snapshot_day *day;

        char own_dir[PATH_MAX], copies_dir[PATH_MAX], prefix[280];
        struct snapshot_store own, copies;
        int64_t time_s;     /* in the names of the snapshot and its copy */
        uint64_t size;      /* of the snapshot; 0: not measured */
        bool date_in_doubt; /* so no snapshot is deleted for its age */
        struct snapshot_outcome outcome;
};

/* Writes the encrypted copy: from the local file, or directly from etcd if there is none. A daily run also
 * adds a missing copy of the snapshot from before an upgrade. Updates and stores the loaded x->outcome. */
[[nodiscard]] int snapshot_copy(struct snapshot_run *x, struct error *e);
/* Copies the local file, but gives up after a time. Only warns about a failure, and records it. */
void snapshot_copy_within(struct snapshot_run *x, uint64_t limit_us);

#endif
