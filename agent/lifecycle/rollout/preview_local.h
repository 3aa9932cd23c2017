/* The preview of a change on this master. It changes nothing on the machine, except that it may pull
 * images.
 *
 *      {"format": 1, "node", "done": true, "witness": false, "late": false, "differences": TEXT,
 *       "restarts": ["kube-apiserver"], "findings": [...], "files": {...} (files.h),
 *       "work": [["kube-apiserver"]] (for each generation of the route, as in outline.h),
 *       "runs": {"apiServer": "v1.33.4", "etcd": "3.5.21-0", "kubelet": "v1.33.4",
 *                "runtime": "containerd 2.1.4"}}
 *
 * "late" means that the kubelet connects to the control plane endpoint, not to the local API server. */
#ifndef AGENT_ROLLOUT_PREVIEW_LOCAL_H
#define AGENT_ROLLOUT_PREVIEW_LOCAL_H

#include "agent/lifecycle/rollout/finding.h"
#include "agent/lifecycle/rollout/preview.h"

/* Returns the answer, or NULL if out of memory. */
json_t *answer_make(const struct config *own, const struct preview_request *q);

#endif
