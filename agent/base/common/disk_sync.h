/* Durability for files that other programs write without syncing them: containerd, systemd, the kubelet. */
#ifndef AGENT_BASE_DISK_SYNC_H
#define AGENT_BASE_DISK_SYNC_H

#include "agent/base/common/error.h"

/* Syncs the file system that contains the directory, or all file systems if it cannot be opened. */
[[nodiscard]] int disk_sync(const char *dir, struct error *e);
/* Syncs a file or directory, and the directories above it. For a symlink, it does the same for the target.
 * A missing path is not an error, and its removal is synced. */
[[nodiscard]] int disk_sync_path(const char *path, struct error *e);
/* Syncs the file systems in which the kubelet, the runtime and the pod network keep a node's state. Does
 * nothing under --root, where none of them runs. init and join also call it before they begin: package
 * scripts do not sync what they write, so a power cut would leave a new chrony.conf empty. */
[[nodiscard]] int disk_sync_node(const char *root, struct error *e);

#endif
