/* The temporary flags with which an etcd without data joins its cluster. They are added to the manifest as
 * marked lines, so removing them restores the file exactly, and a rollout in progress finds no drift. */
#ifndef AGENT_REPAIR_MANIFEST_H
#define AGENT_REPAIR_MANIFEST_H

#include "agent/base/common/error.h"

/* Returns the manifest with the flags for `initial_cluster`, or without them if it is NULL. The result is
 * malloc'ed, or NULL if the flags would not take effect. Pure. */
char *repair_manifest_edit(const char *text, const char *initial_cluster);
/* Fails if this machine's manifest cannot be edited. */
[[nodiscard]] int repair_manifest_check(struct error *e);
/* Edits this machine's manifest, also while it is hidden. */
[[nodiscard]] int repair_manifest_set(const char *initial_cluster, struct error *e);
/* Removes the temporary flags, and adds ETCD_GUARD_FLAG if the manifest lacks it. */
[[nodiscard]] int repair_manifest_guard(struct error *e);

#endif
