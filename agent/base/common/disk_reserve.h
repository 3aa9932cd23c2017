/* Disk space that is set aside during a rollout, so that a rollback can write its journals and small files
 * after the disk has filled up. Each file system with triarch's state, Kubernetes' configuration or the
 * kubelet's files gets one reserve file. `root` is the --root directory, or "". */
#ifndef AGENT_BASE_DISK_RESERVE_H
#define AGENT_BASE_DISK_RESERVE_H

#include "agent/base/common/error.h"

/* Creates or refills the reserves. Returns 0, or a negative errno with *e. */
[[nodiscard]] int disk_reserve_make(const char *root, struct error *e);
/* Frees a part of each reserve whose file system is full. Call it directly before a write, because the
 * program that has filled the disk may take that part too. */
void disk_reserve_draw(const char *root);
void disk_reserve_remove(const char *root);

#endif
