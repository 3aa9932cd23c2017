/* The wait for the volumes of the stopped pods. A kubelet unmounts a device only after its pod is gone, and a
 * power-off before that can hang. The rule is that of a drain (agent/lifecycle/drain/storage.h). */
#ifndef AGENT_SHUTDOWN_VOLUMES_H
#define AGENT_SHUTDOWN_VOLUMES_H

#include "agent/lifecycle/drain/table.h"
#include "agent/lifecycle/shutdown/applications.h"

/* The volumes of the pods that stay. Only the first check lists the pods. Initially zero. */
struct shutdown_volumes {
        struct survey_table nodes; /* struct storage_kept, for the nodes that have volumes in use */
        bool surveyed;
};
void shutdown_volumes_done(struct shutdown_volumes *v);

/* Checks whether a ready node has a volume in use that none of its pods needs. Returns an enum
 * shutdown_progress, or a negative errno with *e. */
[[nodiscard]] int shutdown_volumes_check(struct kube *k, struct shutdown_volumes *v,
                                         const struct waiting *limit, struct error *e);

#endif
