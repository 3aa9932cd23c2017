/* A static pod, run for a moment by the container runtime alone, before there is a kubelet. One at a time. It
 * outlives the caller, and nobody restarts it. Blocking; errors as in agent/runtime/cri.h. */
#ifndef AGENT_RUNTIME_RUN_H
#define AGENT_RUNTIME_RUN_H

#include "agent/render/static_pod.h"
#include "agent/runtime/cri.h"

/* Pure: what the pod has that a kubelet would carry out and run_start() would not, such as "runAsUser" or
 * "initContainers". NULL: nothing but probes, ports and requests for resources. Borrowed. */
const char *run_missing(const struct static_pod *pod);
/* Start a pod of which run_missing() says NULL. `systemd`: the cgroup driver. A failure may leave something
 * for run_remove(). */
int run_start(struct cri *c, const struct static_pod *pod, bool systemd, struct error *e);
/* 1: its container runs; 0: it does not. */
int run_is_running(struct cri *c, struct error *e);
/* End and remove it, whoever has started it. That there is none is no error. */
int run_remove(struct cri *c, struct error *e);

#endif
