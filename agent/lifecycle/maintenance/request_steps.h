/* The steps of `triarch maintenance run` and `begin` as the operator sees them. Pure. */
#ifndef AGENT_MAINTENANCE_REQUEST_STEPS_H
#define AGENT_MAINTENANCE_REQUEST_STEPS_H

#include "agent/base/common/step_progress.h"
#include "agent/lifecycle/maintenance/lock.h"

/* The numbers are published in struct node_state. */
enum request_step {
        REQUEST_NONE,
        REQUEST_LOCK,
        REQUEST_VACATE,
        REQUEST_WORK,
        REQUEST_VERIFY,
        REQUEST_STEPS = 4
};

/* Returns the step that this master is at, or REQUEST_NONE if its journal is about other work. */
enum request_step request_step_of(const struct lock_journal *j, enum lock_effect effect);
/* Returns the wall time at which the verification will be complete, or 0 while the master is not healthy. */
int64_t request_step_verified_at(const struct lock_state *s, const struct lock_facts *f);

/* Returns all steps as a list of step_list_add(). */
json_t *request_step_list(const char *node, bool drain);
/* Describes a step, except for what it waits for. verified_in_s is negative if it is unknown. */
void request_step_progress(enum request_step step, const char *node, int64_t verified_in_s,
                           struct step_progress *ret);

#endif
