/* A temporary static pod that the container runtime runs directly, before the kubelet is available. Only
 * one can exist at a time. It outlives the caller and is never restarted. Calls block, and errors are as
 * in agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_RUN_H
#define AGENT_RUNTIME_RUN_H

#include "agent/machine/runtime/cri.h"
#include "agent/state/render/static_pod.h"

/* Returns the borrowed name of a pod field that a kubelet would honor but run_start() would not, such as
 * "runAsUser" or "initContainers". Returns NULL if there is none, apart from probes, ports and resource
 * requests. Pure. */
const char *run_missing(const struct static_pod *pod);
/* Starts a pod for which run_missing() returns NULL. `systemd` selects the cgroup driver. After a failure,
 * run_remove() may be needed to clean up. */
[[nodiscard]] int run_start(struct cri *c, const struct static_pod *pod, bool systemd, struct error *e);
/* Starts a pod without containers and removes it, which shows that the runtime, its shim and runc work. */
[[nodiscard]] int run_try(struct cri *c, bool systemd, struct error *e);
/* Returns 1 if the pod's container is running, or 0 if not. */
[[nodiscard]] int run_is_running(struct cri *c, struct error *e);
/* Stops and removes the pod, regardless of which process started it. A missing pod is not an error.
 * Both removals wait up to 30 seconds for a container that is still starting or being removed. */
[[nodiscard]] int run_remove(struct cri *c, struct error *e);
/* Stops and removes every pod of the runtime, which must have no kubelet any more. */
[[nodiscard]] int run_remove_all(struct cri *c, struct error *e);

#endif
