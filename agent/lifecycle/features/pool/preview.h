/* The effect of a new pool on the existing Services, especially when it takes over from another load
 * balancer. The preview runs the allocator's own plan. All findings are warnings. */
#ifndef AGENT_POOL_PREVIEW_H
#define AGENT_POOL_PREVIEW_H

#include "agent/base/config/settings.h"
#include "agent/failover/services/service.h"

/* Plans the Services, and names those that would lose their address or get none. Pure. */
void pool_preview_plan(const struct pool *pool, struct services *all, json_t *findings);
/* Does so for the cluster's Services. Also names Local Services without a pod on a master, and other load
 * balancers. Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int pool_preview(struct kube *k, const struct config *to, json_t *findings, struct error *e);

#endif
