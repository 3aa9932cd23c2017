/* The read-only counterparts of the sub-phases of `host` (parts.h), for a node that is in service. Each is in
 * the file of its sub-phase. They judge the effect, not who wrote a file, so they also suit an adopted node.
 * They need no capability, and print nothing. */
#ifndef AGENT_HOST_VERIFY_H
#define AGENT_HOST_VERIFY_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"
#include <glob.h>

#define HOST_PHASE "triarch init phase host "

void host_modules_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_sysctls_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_swap_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_names_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_dns_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_firewall_verify(const struct phase_ctx *ctx, struct node_findings *out);
void host_time_verify(const struct phase_ctx *ctx, struct node_findings *out);

/* Lists the files of the kubelet's --config-dir in the zeroed *ret. A later file overrides an earlier one. */
void host_kubelet_drop_ins(const char *root, glob_t *ret);
/* Reads a setting from the files with which the kubelet starts next: the flag, or else the top-level field,
 * which may be NULL. Returns `out`, or NULL if neither is set. */
const char *host_kubelet_setting(const char *root, const char *flag, const char *field, char out[PATH_MAX]);
/* Sets the remedy that turns a line of a file into a comment. */
void host_remedy_line(struct node_findings *out, const char *file, unsigned line);

#endif
