/* This master's wait for its kubelet package. */
#ifndef AGENT_ROLLOUT_KUBELET_H
#define AGENT_ROLLOUT_KUBELET_H

#include "agent/lifecycle/node/package.h"
#include "agent/lifecycle/rollout/plan.h"

/* Returns true if the installed package is acceptable for that direction of the plan, or if a bundle
 * provides the kubelet (bundle.h). Otherwise *e has the
 * command to run. */
bool kubelet_is_there(const struct plan *plan, enum plan_direction w, struct error *e);

#endif
