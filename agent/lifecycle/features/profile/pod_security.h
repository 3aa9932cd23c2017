/* The baseline level of the Pod Security Standards (kubernetes.io), evaluated for existing pods and pod
 * templates. The API server can do that too, but names only one pod for each kind of violation, and gives up
 * after one second.
 */
#ifndef AGENT_PROFILE_POD_SECURITY_H
#define AGENT_PROFILE_POD_SECURITY_H

#include "agent/base/clients/kube.h"

enum { POD_SECURITY_TEXT = 320 };

/* Tells whether Kubernetes 1.`minor` would reject the pod, and lists the reasons in `out`. Pure. */
bool pod_security_rejects(const json_t *pod, unsigned minor, char out[POD_SECURITY_TEXT]);

/* Adds a warning for each workload whose pods the hardened profile would reject, even if it has no pod now.
 * Namespaces that are exempt or have a level of their own are skipped. */
[[nodiscard]] int pod_security_check(struct kube *k, unsigned minor, json_t *findings, struct error *e);

#endif
