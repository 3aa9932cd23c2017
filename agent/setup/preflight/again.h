/* The repetition of preflight checks on a node that is in service (agent/lifecycle/recheck/checks.h). */
#ifndef AGENT_PREFLIGHT_AGAIN_H
#define AGENT_PREFLIGHT_AGAIN_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"

#define PREFLIGHT_IGNORED_FILE "/etc/triarch/ignored-checks" /* a name on each line */

/* Runs the checks that are marked PREFLIGHT_AGAIN. */
void preflight_run_again(const struct phase_ctx *ctx, struct node_findings *out);
/* Checks the kubelet's version. It runs the program only after that has changed, so only one thread may call
 * it. */
void preflight_kubelet_again(const struct phase_ctx *ctx, struct node_findings *out);

/* Tests whether ignorePreflightErrors or PREFLIGHT_IGNORED_FILE names the check. "all" does not count: it
 * accepts the machine as it was at its installation, not each later change. */
bool preflight_is_silenced(const struct phase_ctx *ctx, const char *check);
/* Creates that file from ignorePreflightErrors, for a worker, which has no configuration file. */
[[nodiscard]] int preflight_store_ignored(struct phase_ctx *ctx, struct error *e);

#endif
