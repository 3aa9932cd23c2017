/* What a change would mean on this master. Nothing of the machine changes, but that images may be had.
 *
 *      {"format": 1, "node", "done": true, "witness": false, "late": false, "differences": TEXT,
 *       "restarts": ["kube-apiserver"], "findings": [...], "files": {...} (files.h),
 *       "runs": {"apiServer": "v1.33.4", "etcd": "3.5.21-0", "kubelet": "v1.33.4", "runtime":
 * "containerd 2.1.4"}}
 *
 * "late": its kubelet asks the endpoint, not its own API server. */
#ifndef AGENT_ROLLOUT_PREVIEW_LOCAL_H
#define AGENT_ROLLOUT_PREVIEW_LOCAL_H

#include "agent/rollout/finding.h"
#include "agent/rollout/preview.h"

/* NULL: no memory. */
json_t *answer_make(const struct config *own, const struct preview_request *q);

#endif
