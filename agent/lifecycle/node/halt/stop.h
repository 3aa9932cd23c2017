/* The concurrent stop of one stage's containers. As with the kubelet, each runs its preStop hook, a sidecar
 * then waits for its turn, and the main process gets SIGTERM, and SIGKILL when the grace period is over.
 *
 * After the boot, the kubelet would report a program that has exited with status 0 on SIGTERM as completed.
 * So such a container is removed, and the kubelet then treats it as after a power loss. */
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
        size_t stopped, failed;
};
/* Shortens the grace periods to `limit_s`, and prints a warning for each failure. */
struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s);

#endif
