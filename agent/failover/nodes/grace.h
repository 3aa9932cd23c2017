/* The controller manager's node-monitor-grace-period: the time after which Kubernetes marks a silent Node as
 * not ready, which starts the eviction of its pods. */
#ifndef AGENT_NODES_GRACE_H
#define AGENT_NODES_GRACE_H

#include "agent/base/config/settings.h"

struct node_grace {
        int64_t seconds;
        bool extended; /* longer than the default of this Kubernetes version */
};
/* Reads it from the static pod, which includes patches and manual edits, or else from the configuration. */
struct node_grace node_grace_read(const char *root, const struct config *c);

#endif
