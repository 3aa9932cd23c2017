/* The limit on each user's inotify instances. With cgroup v2, every container takes one of root's, and
 * without a free one, containerd and the kubelet cannot restart. Linux's default of 128 is too low for 110
 * pods. */
#ifndef AGENT_HOST_INOTIFY_H
#define AGENT_HOST_INOTIFY_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"

/* It sorts first, so it cannot lower the value of another file, even of a future one. */
#define HOST_INOTIFY_FILE "/etc/sysctl.d/00-0-triarch-inotify.conf"

/* Raises the limit now and at boot, and never lowers it. A kernel that refuses gives only a warning. */
[[nodiscard]] int host_inotify(struct phase_ctx *ctx, struct error *e);
/* Adds a finding if root is near a low limit. */
void host_inotify_verify(const struct phase_ctx *ctx, struct node_findings *out);

#endif
