/* The names in this master's certificates, and the server in its kubeconfigs. They are not in the plan byte
 * by byte, for a renewal may write them at any time: each way makes them fit that side's configuration. */
#ifndef AGENT_ROLLOUT_CREDENTIALS_H
#define AGENT_ROLLOUT_CREDENTIALS_H

#include "agent/rollout/plan.h"

int credentials_plan(const struct hop *l, const struct rendered *before, const struct rendered *after,
                     json_t *plan, struct error *e);
void credentials_print(const json_t *plan, FILE *f);
/* Of PLAN_CREDENTIALS, and of PLAN_KUBELET, whose kubeconfig counts from its restart on. */
int credentials_put(const json_t *plan, enum plan_part p, enum plan_direction w, struct error *e);
/* The ports serve the certificates, and the endpoint answers. If not, *e says so. */
bool credentials_verified(const json_t *plan, enum plan_direction w, struct error *e);

/* Does this master's kubelet ask its own API server? */
bool credentials_kubelet_is_local(const struct config *c);

#endif
