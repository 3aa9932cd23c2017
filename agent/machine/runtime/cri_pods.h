/* Operations on whole pods, without the kubelet. Errors are as in agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_PODS_H
#define AGENT_RUNTIME_CRI_PODS_H

#include "agent/machine/runtime/cri.h"

/* Stops the pods of a machine that has left its cluster, which would keep writing to their volumes while the
 * cluster replaces them. Spares the static ones, and deletes nothing. The containers share `grace_s`. A
 * failure does not keep the other pods running. */
[[nodiscard]] int cri_pods_stop(struct cri *c, unsigned grace_s, struct error *e);
/* Returns 1 if the static pod `name` ("etcd") has a ready sandbox, or else 0. The kubelet keeps the sandbox
 * when a container exits, and stops it when it terminates the pod. */
[[nodiscard]] int cri_pod_has_sandbox(struct cri *c, const char *name, const char *node, struct error *e);
bool cri_pod_is_static(const char *uid);

#endif
