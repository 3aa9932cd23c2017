/* The part of the phase kubelet-start that a join repeats after it has completed that phase. */
#ifndef AGENT_INIT_PHASE_UNITS_H
#define AGENT_INIT_PHASE_UNITS_H

#include "agent/base/config/context.h"

/* Removes a serving certificate that the kubelet has only partly written (pki/kubelet_pair.h), and then
 * restarts the kubelet. ctx->config may be NULL. */
[[nodiscard]] int phase_kubelet_repair(struct phase_ctx *ctx, struct error *e);

#endif
