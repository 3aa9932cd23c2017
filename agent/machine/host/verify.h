/* The read-only counterparts of the sub-phases of `host` (parts.h), for a node that is in service. Each is in
 * the file of its sub-phase. They judge the effect, not who wrote a file, so they also suit an adopted node.
 * They need no capability, and print nothing. */
#ifndef AGENT_HOST_VERIFY_H
#define AGENT_HOST_VERIFY_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"
#include "agent/machine/host/kubelet_settings.h"

#define HOST_PHASE "triarch init phase host "

void host_modules_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_sysctls_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_swap_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_names_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_dns_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_firewall_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_time_verify(const struct phase_ctx *ctx, struct node_findings *out);

/* Sets a remedy that turns a sysctl on, now and after each boot. The key may have dots or slashes. */
void host_sysctl_advise(const char *root, const char *key, struct node_findings *out);

#endif
