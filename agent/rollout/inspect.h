/* What this machine has that stands against a change, beside its files' differences. Each into l->findings.
 */
#ifndef AGENT_ROLLOUT_INSPECT_H
#define AGENT_ROLLOUT_INSPECT_H

#include "agent/rollout/plan.h"

/* "runs" of preview_local.h. */
json_t *inspect_versions(const struct config *own);
/* Arguments and gates that the new version has no more, wherever they are given; cgroups, runtime, package.
 */
void inspect_upgrade(const struct hop *l);
/* A runtime that could not prove a pod; clients of an address that goes. */
void inspect_plan(const struct hop *l, const json_t *plan);

/* Pure. Of a kubelet's flags as a shell has them ("A=--x=1 --y 2"), those that `version` refuses. */
void inspect_flags(const char *file, const char *text, const char *version, json_t *findings);
/* Pure. The same of the featureGates of a document, which may be NULL. `where` and `how` frame each finding.
 */
void inspect_gates(const char *where, const char *text, const char *version, const char *how,
                   json_t *findings);

#endif
