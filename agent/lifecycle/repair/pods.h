/* Stopping and starting etcd and the API server for a repair. Their manifests are hidden as in a rollout. */
#ifndef AGENT_REPAIR_PODS_H
#define AGENT_REPAIR_PODS_H

#include "agent/lifecycle/repair/job.h"

/* Returns once etcd has exited and the kubelet cannot start it. Also clears the kubelet's back-off. */
int repair_pods_stop(const struct repair *x, struct error *e);
/* Stops only the containers of those two or of all control plane pods, and waits until etcd has exited. */
int repair_containers_stop(const struct config *c, const char *data_dir, bool all, struct error *e);
/* Puts both manifests back, without waiting. */
int repair_pods_start(struct error *e);

#endif
