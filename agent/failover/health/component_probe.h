/* The thread of triarch-watch.service that checks this master's kube-controller-manager and kube-scheduler,
 * and publishes their status (components.h). It sends each pod's own liveness probe, and reads the Lease with
 * the pod's own kubeconfig. It therefore follows patches, finds a kubeconfig that does not work, and adds
 * nothing to the audit log of the hardened profile while both components work. */
#ifndef AGENT_HEALTH_COMPONENT_PROBE_H
#define AGENT_HEALTH_COMPONENT_PROBE_H

#include "agent/base/config/settings.h"

struct component_probe;
/* Copies what it needs from the resolved configuration of a master. */
[[nodiscard]] int component_probe_start(const struct config *c, struct component_probe **ret,
                                        struct error *e);
void component_probe_stop(struct component_probe *p); /* waits for the current round; accepts NULL */
DEFINE_CLEANUP(struct component_probe *, component_probe_stop)

#endif
