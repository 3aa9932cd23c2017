/* The outcome of the last daily snapshot, in UPKEEP_DIR/snapshot.json. The repeated checks read this file
 * instead of the directory of the copies, because a network share can hang. */
#ifndef AGENT_SNAPSHOT_OUTCOME_H
#define AGENT_SNAPSHOT_OUTCOME_H

#include "agent/base/common/error.h"
#include <limits.h>
#include <stdint.h>

#define SNAPSHOT_OUTCOME_FILE    "snapshot.json"
#define SNAPSHOT_COPY_UNFINISHED "the copy did not finish. Check the network share"
#define SNAPSHOT_SHARE_FULL      "is nearly full, so copies of earlier days were deleted before their time"

enum { SNAPSHOT_OUTCOME_TEXT = 400 };

struct snapshot_outcome {
        char disk_error[SNAPSHOT_OUTCOME_TEXT]; /* why the local disk did not take the snapshot, or "" */
        char directory[PATH_MAX];               /* of the copies. The remaining fields are about it */
        char copy_error[SNAPSHOT_OUTCOME_TEXT];
        char mount[PATH_MAX]; /* its mount point at the last successful copy; "": none, or the root */
        bool mount_is_listed; /* in the mount table, unlike a subvolume */
        int64_t displaced;    /* copies that the last run deleted early, for lack of space */
        int64_t copying_s;    /* when a copy began that has not ended, in seconds since 1970; or 0 */
};

/* Loads the outcome, without what it says about a directory other than `copies`, which may be NULL. A missing
 * or invalid file gives empty fields. */
void snapshot_outcome_load(const char *root, const char *copies, struct snapshot_outcome *ret);
/* Sets one of its error texts, or clears it if `e` is NULL. */
void snapshot_outcome_note(char out[SNAPSHOT_OUTCOME_TEXT], const struct error *e);
/* Tells whether the mount table has this mount point, or an automount above it. Does not touch the share. */
bool snapshot_outcome_is_mounted(const char *mount);
/* Stores it. Failures are ignored: on such a disk, the snapshots become overdue. */
void snapshot_outcome_store(const char *root, const struct snapshot_outcome *o);

#endif
