/* Checks for conditions on this machine that block a change, other than drift in its files. The results go
 * to l->findings. */
#ifndef AGENT_ROLLOUT_INSPECT_H
#define AGENT_ROLLOUT_INSPECT_H

#include "agent/lifecycle/rollout/plan.h"

/* Returns the "runs" object of preview_local.h. */
json_t *inspect_versions(const struct config *own);
/* Checks for arguments and feature gates that the new version has removed, wherever they are set. Also
 * checks the cgroup version, the runtime and the kubelet package. */
void inspect_upgrade(const struct hop *l);
/* Checks that the runtime responds, so that pods can be verified, and reports clients of a VIP that is
 * being removed. */
void inspect_plan(const struct hop *l, const struct plan *plan);

/* Reports the kubelet flags that `version` rejects. `text` is in shell syntax ("A=--x=1 --y 2"). Pure. */
void inspect_flags(const char *file, const char *text, const char *version, json_t *findings);
/* Does the same for the featureGates of a document, which may be NULL. Each finding begins with `where`
 * and ends with `how`. Pure. */
void inspect_gates(const char *where, const char *text, const char *version, const char *how,
                   json_t *findings);

#endif
