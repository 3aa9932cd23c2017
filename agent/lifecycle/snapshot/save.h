/* Creation of a cluster snapshot. A snapshot contains the etcd database of one member and the files needed
 * to restore it: keys, certificates and configuration. pack.h describes the format. */
#ifndef AGENT_SNAPSHOT_SAVE_H
#define AGENT_SNAPSHOT_SAVE_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/snapshot/check.h"
#include "agent/lifecycle/snapshot/files.h"

struct snapshot_job {
        const char *root;
        const struct config *config;
        struct snapshot_to to;
        snapshot_warn_fn warn; /* called for each omitted path */
};
/* Saves a snapshot, also without a quorum. Returns 0 once the file is complete and synced, whatever the
 * verdict in *ret, because it may be the last copy of the data. On a negative errno with *e, no file is left
 * behind. */
[[nodiscard]] int snapshot_save(const struct snapshot_job *job, struct snapshot_verdict *ret,
                                struct error *e);
/* Does the same for a path from snapshot_store_name(), but the file gets the name of snapshot_store_mark().
 */
[[nodiscard]] int snapshot_save_marked(const struct snapshot_job *job, struct snapshot_verdict *ret,
                                       struct error *e);

#endif
