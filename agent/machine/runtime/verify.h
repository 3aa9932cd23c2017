/* The read-only counterparts of the phases `runtime` and `images`, as in agent/machine/host/verify.h. */
#ifndef AGENT_RUNTIME_VERIFY_H
#define AGENT_RUNTIME_VERIFY_H

#include "agent/machine/host/verify.h"

void runtime_verify(const struct phase_ctx *ctx, struct node_findings *out);
/* Checks that the runtime has the sandbox image and those of the static pods. */
void runtime_verify_images(const struct phase_ctx *ctx, struct node_findings *out);

#endif
