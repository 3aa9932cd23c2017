/* triarch-approver.service: approves the kubelets' requests for serving certificates that pass review.h.
 * kube-controller-manager then signs them. It runs on every master without coordination, because the API
 * server accepts only the first approval. It denies nothing, so the operator can still use `kubectl
 * certificate`. */
#ifndef AGENT_APPROVER_SERVICE_H
#define AGENT_APPROVER_SERVICE_H

#include "agent/base/common/error.h"

#define UNIT_APPROVER "triarch-approver.service"

/* Runs until the process is stopped. Returns 0 if the cluster does not sign kubelet certificates, or a
 * negative errno with *e if the configuration is invalid. */
[[nodiscard]] int approver_run(struct error *e);

#endif
