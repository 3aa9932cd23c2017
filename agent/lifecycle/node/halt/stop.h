/* The concurrent stop of one stage's containers. As with the kubelet, each runs its preStop hook, a sidecar
 * then waits for its turn, and the main process gets SIGTERM, and SIGKILL when the grace period is over. */
#ifndef AGENT_HALT_STOP_H
#define AGENT_HALT_STOP_H

#include "agent/lifecycle/node/halt/order.h"

struct halt_plan { /* borrowed */
        const char *socket, *node_ip;
        const struct cri_running_list *containers;
        const char *sidecars; /* as for halt_turn_of() */
};
struct halt_result {
        size_t stopped, failed;
};
/* Shortens the grace periods to `limit_s`, and prints a warning for each failure. */
struct halt_result halt_stop_stage(const struct halt_plan *plan, enum halt_stage stage, unsigned limit_s);

#endif
