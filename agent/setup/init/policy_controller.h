/* The DaemonSets that enforce NetworkPolicies: triarch's own add-on, and those of the operator. Pure. */
#ifndef AGENT_INIT_POLICY_CONTROLLER_H
#define AGENT_INIT_POLICY_CONTROLLER_H

#include <jansson.h>

/* Tests whether the DaemonSet has a known controller's container, or the annotation
 * triarch.dev/enforces-network-policies. That does not prove that the controller works. */
bool policy_controller_is(const json_t *daemon_set);
/* Tests whether triarch has created the DaemonSet. The operator's may have the same name. */
bool policy_controller_is_ours(const json_t *daemon_set);

#endif
