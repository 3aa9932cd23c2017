/* Stopping the pods of a machine that has left its cluster. They outlive the kubelet, and would keep writing
 * to their volumes while the cluster replaces them. Errors are as in agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_PODS_H
#define AGENT_RUNTIME_CRI_PODS_H

#include "agent/machine/runtime/cri.h"

/* Stops all pods except the static ones, which nothing replaces, and deletes nothing. The kubelet must be
 * stopped. The containers share `grace_s`. A failure does not keep the other pods running. */
int cri_pods_stop(struct cri *c, unsigned grace_s, struct error *e);
bool cri_pod_is_static(const char *uid);

#endif
