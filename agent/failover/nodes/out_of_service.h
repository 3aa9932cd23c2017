/* The taint for Kubernetes' non-graceful node shutdown, which deletes a node's pods and detaches their
 * volumes without waiting for its kubelet. On a running machine that would give a volume two writers, so any
 * sign of life prevents it. restore.h removes the taint. */
#ifndef AGENT_NODES_OUT_OF_SERVICE_H
#define AGENT_NODES_OUT_OF_SERVICE_H

#include "agent/base/clients/kube.h"

/* The value of the taint if triarch has set it. The mark has to be in the taint, because a kubelet can write
 * its Node's annotations, labels and managed fields. */
#define OUT_OF_SERVICE_VALUE "triarch"
/* The annotation that releases up to 0.7.0 set with the taint. It is removed with it, but never trusted. */
#define OUT_OF_SERVICE_MARK "triarch.dev/out-of-service"

/* Check whether triarch has set this taint, or one of this Node. Pure. */
bool out_of_service_is_our_taint(const json_t *taint);
bool out_of_service_is_ours(const json_t *node);

/* Checks whether the Node has the taint, whoever has set it. Pure. */
bool out_of_service_is_set(const json_t *node);
/* Prints the risk of freeing the stateful pods of a node that does not answer. */
void out_of_service_warn(const char *name, FILE *to);

/* Probes all addresses of the node, and changes nothing. Returns 0 if none answers, 1 if the Node already has
 * the taint, or a negative errno with *e. */
[[nodiscard]] int out_of_service_check(struct kube *k, const char *name, struct error *e);
/* Keeps probing until the kubelet has missed a renewal of its Lease, and then sets the taint. Returns 0, or a
 * negative errno with *e. */
[[nodiscard]] int out_of_service_set(struct kube *k, const char *name, const char *own_node, struct error *e);

#endif
