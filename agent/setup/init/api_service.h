/* The endpoints of the `kubernetes` Service with kubernetesServiceOnVIP. The API servers then run without an
 * endpoint reconciler, and triarch writes the first VIP as the only endpoint. The connections of pods thereby
 * end on the VIP, where a new holder resets them (agent/failover/daemon/clients.c).
 *
 * Both functions need a configuration with that setting, and behave like phase_kube_apply(). */
#ifndef AGENT_INIT_API_SERVICE_H
#define AGENT_INIT_API_SERVICE_H

#include "agent/setup/init/phase_kube.h"

/* Writes the Endpoints and the EndpointSlice that the API servers would otherwise maintain. */
[[nodiscard]] int api_service_put(struct phase_ctx *ctx, struct kube *k, struct error *e);
/* Writes one EndpointSlice with the VIP. */
[[nodiscard]] int api_service_put_slice(struct phase_ctx *ctx, struct kube *k, const char *name,
                                        struct error *e);

#endif
