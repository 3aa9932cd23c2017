/* The work of triarch-node-shutdown.service when a master or worker shuts down: it stops the kubelet, lets
 * the masters withdraw the node's endpoints (agent/failover/nodes/departure.h), and stops the agent and the
 * pods (order.h). A master hands over its roles (agent/lifecycle/maintenance/handover.h). It logs to standard
 * output. */
#ifndef AGENT_HALT_RUN_H
#define AGENT_HALT_RUN_H

#include "agent/base/common/error.h"

/* Does nothing unless systemd is shutting down. Without `nodeFailover: enabled`, it only hands over the
 * roles. If the kubelet's own graceful shutdown has worked, no pod is left. Returns 0, or a negative errno
 * with *e if it cannot stop the pods at all. */
[[nodiscard]] int halt_run(struct error *e);

#endif
