/* The concurrent stop of one stage's containers. As with the kubelet, each runs its preStop hook, a sidecar
 * then waits for its turn, and the main process gets SIGTERM, and SIGKILL when the grace period is over.
 *
 * After the boot, the kubelet reports every exit status that the runtime has recorded. So a Job's pod is only
 * stopped like this once its Job knows of the interruption (job.h). Otherwise it is left to systemd, which
 * stops the runtime first (packaging/triarch-container.conf), so that the exit status is lost. */
#ifndef AGENT_HALT_STOP_H
#define AGENT_HALT_STOP_H

#include "agent/lifecycle/node/halt/api.h"
#include "agent/lifecycle/node/halt/order.h"

struct halt_plan { /* borrowed */
        const char *socket, *node_ip;
        const struct cri_running_list *containers;
        const struct halt_pods *pods;
        struct halt_api api;
};
struct halt_result {
        size_t stopped, failed, left; /* the last: to systemd */
};
/* Shortens the grace periods to `limit_s`, and prints a warning for each failure. */
struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s);

#endif
