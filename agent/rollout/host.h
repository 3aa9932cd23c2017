/* What a generation changes in other programs' files: chrony's servers, containerd's registries and sandbox
 * image, the endpoint's name in /etc/hosts. The phases of init do it, and note it for `reset`. */
#ifndef AGENT_ROLLOUT_HOST_H
#define AGENT_ROLLOUT_HOST_H

#include "agent/rollout/plan.h"

void host_plan(const struct hop *l, const struct rendered *before, const struct rendered *after,
               json_t *plan);
void host_print(const json_t *plan, FILE *f);
/* -EBUSY: another triarch is at work on these files. */
int host_put(const json_t *plan, enum plan_direction w, struct error *e);
/* If not, *e says why. */
bool host_verified(const json_t *plan, enum plan_direction w, struct error *e);

#endif
