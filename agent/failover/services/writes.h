/* The allocator's requests to the API server that change claims, Services and events. Errors are as in
 * agent/base/clients/kube.h. */
#ifndef AGENT_SERVICES_WRITES_H
#define AGENT_SERVICES_WRITES_H

#include "agent/failover/services/plan.h"

/* Reads the claims, releases the unused ones, plans the addresses and stores the claims. Returns -EBUSY if
 * another master was first. Only after a success may the plan be written to the Services. */
[[nodiscard]] int write_claims(struct kube *k, const char *node, const struct pool *pool,
                               struct services *all, struct error *e);
/* Writes the assigned addresses to the Service's status, and reports them in an event. Returns -EBUSY or
 * -ENOENT if the Service has changed since it was read. */
[[nodiscard]] int write_status(struct kube *k, const char *node, struct service *s, struct error *e);
/* Reports a refusal in an event. All masters give the event the same name, so it appears only once. */
[[nodiscard]] int write_refusal(struct kube *k, const char *node, const struct service *s,
                                const struct refusal *refusal, struct error *e);

#endif
