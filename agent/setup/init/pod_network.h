/* The discovery of pod networks, whatever their names. A pod network is a DaemonSet on the host network that
 * can write the node's CNI configuration or plugins. */
#ifndef AGENT_INIT_POD_NETWORK_H
#define AGENT_INIT_POD_NETWORK_H

#include "agent/base/clients/kube.h"

/* Returns their DaemonSets as an array, without most of the pod template. Errors are as in
 * agent/base/clients/kube.h. */
[[nodiscard]] int pod_network_list(struct kube *k, json_t **ret, struct error *e);

#endif
