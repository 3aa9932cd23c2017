/* Required restarts of control plane components. A restart is required when something that a component
 * reads only at startup changes or expires. The next restart is derived from the start time of each
 * container, so no state is stored, and a restart for any other reason counts too. Blocking.
 *
 *   controller-manager, scheduler   Their kubeconfig was written after they started.
 *   API server                      Its in-memory loopback certificate expires after a year. From
 *                                   Kubernetes 1.36 on, /livez then fails.
 *   API server, etcd                Their port still serves an older certificate than the one in the
 *                                   file (agent/lifecycle/certs/verify.h). */
#ifndef AGENT_MAINTENANCE_RESTART_H
#define AGENT_MAINTENANCE_RESTART_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/maintenance/lock.h"

struct restart {
        enum lock_step step;
        const char *component; /* for example "kube-scheduler" */
        int64_t started_s;     /* start of its container; 0: not running */
        int64_t due_s;         /* when the restart becomes due; INT64_MAX: none is needed */
        int64_t ends_s;        /* when the server fails without a restart; INT64_MAX: unknown */
};
enum { RESTARTS = 4 };

/* Lists all components in the order in which they are restarted. Returns -ENOENT or another error with *e
 * if the container runtime cannot be queried. */
[[nodiscard]] int restart_list(const struct config *c, struct restart ret[RESTARTS], struct error *e);
/* Returns the restart that is due now in *ret, or LOCK_STEP_NONE as its step. */
void restart_plan(const struct restart list[RESTARTS], int64_t now_s, struct lock_due *ret);
/* Tells whether the step is a restart that is not due at that time. */
bool restart_is_early(const struct restart list[RESTARTS], enum lock_step step, int64_t now_s);

/* Returns the effect of the restart that a journal names. */
enum lock_effect restart_effect(const struct config *c, enum lock_step step);
/* Stops the container if it still needs the restart; the kubelet then starts a new one. Begins before
 * until_us (CLOCK_BOOTTIME), or not at all. */
[[nodiscard]] enum lock_result restart_act(const struct config *c, enum lock_step step, uint64_t until_us,
                                           struct error *e);

/* Returns when an API server that started at started_s is due for a restart. The masters are spread over
 * several weeks, so that servers that started together are not due together. Pure. */
int64_t restart_api_due(const char *node, int64_t started_s);

#endif
