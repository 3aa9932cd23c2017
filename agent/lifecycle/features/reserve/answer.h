/* A master's own rules (allocatable.h) in its answer to a preview. Only that master knows its patches, flags
 * and drop-ins. The field is "allocatable": {"old": RULES, "new": RULES}. */
#ifndef AGENT_RESERVE_ANSWER_H
#define AGENT_RESERVE_ANSWER_H

#include "agent/lifecycle/features/reserve/overflow.h"
#include "agent/lifecycle/rollout/core/plan.h"

/* Adds the field if the plan restarts the kubelet, and the kubelet's files below `root` can be parsed. */
void reserve_answer_add(const char *root, const struct plan *plan, json_t *answer);
/* Returns false if the answer has no valid field. Pure. */
bool reserve_answer_read(const json_t *answer, struct overflow_change *ret);
/* Tests whether the master's own flag or drop-in would turn the default reserve into a hard limit. The field
 * is "reserveIsLimit": true. Pure. */
bool reserve_answer_has_limit(const json_t *answer);

#endif
