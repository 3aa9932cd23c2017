/* Checkpoints: the files that a rollout replaces, kept for its rollback. A hard link beside each file
 * (.NAME.triarch-old) holds the old inode. A rollback renames that link, so it restores the content, owner,
 * mode and label exactly, and needs no free space.
 *
 * A checkpoint's list is TRIARCH_STATE_DIR/checkpoint-NAME.json, in the format of the journal of managed.h.
 * It also has that journal's old entries for the files. Every call can be interrupted and repeated. Paths
 * are below `root`, and errors are a negative errno with *e. */
#ifndef AGENT_HOST_CHECKPOINT_H
#define AGENT_HOST_CHECKPOINT_H

#include "agent/base/common/error.h"

#define CHECKPOINT_NAMES   "names"
#define CHECKPOINT_TIME    "time"
#define CHECKPOINT_RUNTIME "runtime"
#define CHECKPOINT_KUBELET "kubelet"

/* Begins an empty checkpoint, and discards an earlier one of that name. */
[[nodiscard]] int checkpoint_begin(const char *root, const char *name, struct error *e);
/* Adds a file that is about to be created, removed or replaced by a rename. Its first state is kept. Does
 * nothing if `name` is NULL, or if the checkpoint has not begun. */
[[nodiscard]] int checkpoint_add(const char *root, const char *name, const char *path, struct error *e);
/* Records the new content of the files, so that a rollback recognizes later edits. */
[[nodiscard]] int checkpoint_complete(const char *root, const char *name, struct error *e);

enum checkpoint_result {
        CHECKPOINT_EMPTY, /* no file had changed */
        CHECKPOINT_RESTORED,
        CHECKPOINT_EDITED,  /* a file was edited after the change, so nothing was restored */
        CHECKPOINT_MISSING, /* an older release began the change */
};
/* Restores the files. Returns an enum checkpoint_result, or an error. */
[[nodiscard]] int checkpoint_restore(const char *root, const char *name, struct error *e);
/* Restores the files' entries in the journal of managed.h, after CHECKPOINT_RESTORED. It needs disk space. */
[[nodiscard]] int checkpoint_restore_journal(const char *root, const char *name, struct error *e);

bool checkpoint_exists(const char *root);
/* Discards all checkpoints, and the reserve of agent/base/common/disk_reserve.h. */
void checkpoint_discard_all(const char *root);

#endif
