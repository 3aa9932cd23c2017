/* The taint for Kubernetes' non-graceful node shutdown, which deletes a node's pods and detaches their
 * volumes without waiting for its kubelet. On a running machine that would give a volume two writers, so any
 * sign of life prevents it. restore.h removes the taint. */
#ifndef AGENT_NODES_OUT_OF_SERVICE_H
#define AGENT_NODES_OUT_OF_SERVICE_H

#include "agent/base/clients/kube.h"

/* Probes all addresses of the node, and changes nothing. Returns 0 if none answers, 1 if the Node already has
 * the taint, or a negative errno with *e. */
int out_of_service_check(struct kube *k, const char *name, struct error *e);
/* Keeps probing until the kubelet has missed a renewal of its Lease, and then sets the taint. Returns 0, or a
 * negative errno with *e. */
int out_of_service_set(struct kube *k, const char *name, const char *own_node, struct error *e);

#endif
