/* What triarch-retire.service does on a master that the cluster goes on without (agent/members/retired.h):
 * the control plane's manifests go to KUBE_RETIRED_DIR, the kubelet and their containers stop, and then the
 * cluster is told. No data and no key is touched. Under a root no service and no container is stopped. */
#ifndef AGENT_JOIN_RETIRE_H
#define AGENT_JOIN_RETIRE_H

#include "agent/members/reconcile.h"

/* May be repeated, and must be after a failure. Refused on a machine that is not retired. */
int retire_run(struct reconcile *x, struct error *e);

#endif
