/* The pod condition DisruptionTarget, which an eviction sets and a deletion does not. A Job's
 * podFailurePolicy uses it to tell a disruption from a failure of the program (KEP-3329). */
#ifndef AGENT_CLIENTS_KUBE_DISRUPTION_H
#define AGENT_CLIENTS_KUBE_DISRUPTION_H

#include "agent/base/clients/kube.h"

/* Sets the condition on the pod with that UID. A kubelet's credentials suffice for its own pods. Errors are
 * as in kube.h. */
[[nodiscard]] int kube_mark_disrupted(struct kube *k, const struct kube_ref *pod, const char *uid,
                                      const char *reason, const char *message, struct error *e);

#endif
