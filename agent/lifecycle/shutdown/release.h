/* The writes that let applications start again. An admission webhook may be down until its own pod has a
 * node, so no write depends on the success of another. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_SHUTDOWN_RELEASE_H
#define AGENT_SHUTDOWN_RELEASE_H

#include "agent/base/clients/kube.h"

/* Removes the taint from an array of tainted Nodes. Where that fails, it lets the pending pods tolerate the
 * taint, and returns the error. */
int shutdown_release_nodes(struct kube *k, const json_t *nodes, struct error *e);

/* Restores the tolerationSeconds of all pods, except on the nodes whose names are the keys of `late`. It
 * returns only errors that are worth a retry, and prints a warning for the others. */
int shutdown_release_pods(struct kube *k, const json_t *late, struct error *e);

#endif
