/* The SANs of this master's certificates, and the server URL in its kubeconfigs. The plan does not store
 * these files byte for byte, because a renewal may rewrite them at any time. Instead, a rollout or
 * rollback adjusts them to the target configuration. */
#ifndef AGENT_ROLLOUT_CREDENTIALS_H
#define AGENT_ROLLOUT_CREDENTIALS_H

#include "agent/lifecycle/rollout/core/plan.h"

[[nodiscard]] int credentials_plan(const struct transition *t, const struct rendered *before,
                                   const struct rendered *after, struct plan *plan, struct error *e);
void credentials_print(const struct plan *plan, FILE *f);
/* Applies PLAN_CREDENTIALS, or PLAN_KUBELET, whose kubeconfig takes effect when the kubelet restarts. */
[[nodiscard]] int credentials_put(const struct plan *plan, enum plan_part p, enum plan_direction w,
                                  struct error *e);
/* Returns true if the ports serve the certificates and the endpoint responds. Otherwise *e gives the
 * reason. */
[[nodiscard]] bool credentials_verified(const struct plan *plan, enum plan_direction w, struct error *e);

/* Returns true if this master's kubelet connects to the local API server. */
bool credentials_kubelet_is_local(const struct config *c);

#endif
