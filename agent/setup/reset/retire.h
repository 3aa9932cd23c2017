/* The shutdown of a master that was removed from the cluster, run by triarch-retire.service (see
 * agent/state/members/retired.h). It moves the control plane's manifests to KUBE_RETIRED_DIR, stops the
 * kubelet and all pods, and then notifies the cluster. It leaves data and keys untouched. With --root,
 * no service or container is stopped. */
#ifndef AGENT_RESET_RETIRE_H
#define AGENT_RESET_RETIRE_H

#include "agent/state/members/reconcile.h"

/* Is called once the control plane and the kubelet have stopped, and so never with a root. */
typedef void (*retire_stopped_fn)(const struct config *c);

/* Runs the shutdown. It is idempotent, and must be repeated after a failure. Fails on a machine that is
 * not marked as retired. */
[[nodiscard]] int retire_run(struct reconcile *x, retire_stopped_fn stopped, struct error *e);

#endif
