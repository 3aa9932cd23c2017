/* The reason for which the API server has refused to create a replica, such as a quota. */
#ifndef AGENT_DRAIN_REFUSAL_H
#define AGENT_DRAIN_REFUSAL_H

#include "agent/lifecycle/drain/rule.h"

#define REFUSAL_STATUS_FIELDS "conditions{type status message}"

/* Both set `refusal` and `over_quota` if they find a reason. A Deployment or a ReplicaSet has it in its
 * status. Pure. */
void refusal_parse(const json_t *controller, struct rule_application *app);
/* A StatefulSet has it only in its Events. A failure to list them is ignored, which means the longer wait. */
void refusal_read(struct kube *k, int64_t now_s, struct rule_application *app);

#endif
