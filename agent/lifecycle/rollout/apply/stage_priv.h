/* The functions that the files behind stage.h share. */
#ifndef AGENT_ROLLOUT_STAGE_PRIV_H
#define AGENT_ROLLOUT_STAGE_PRIV_H

#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/lifecycle/rollout/core/feature.h"

/* Both prefixes are stored in etcd, and masters with other releases write them too. */
#define STAGE_CHANGE "generation "
#define STAGE_HOLDS  "holds: "

struct feature_context stage_context(const struct stage *x);
/* Records that this master has completed the stage. */
enum stage_result stage_done(const struct stage *x);
/* Asks for the lock: for a step of that type, or for a defragmentation if `type` is NULL. */
enum stage_result stage_step(struct stage *x, const struct lock_step_type *type, const char *name);
/* Returns STAGE_WAIT with that reason. `file` may be NULL. */
enum stage_result stage_wait(struct stage *x, const char *file, const char *text);
/* Takes a snapshot, and notes it in the record. Returns false with x->why after a failure. */
bool stage_snapshot(struct stage *x, const char *of);

/* Makes this master's plan (stage_prepare.c). Returns STAGE_NOTHING once the plan exists. */
enum stage_result stage_prepare(struct stage *x);
/* Applies this master's next part, or asks for its step (stage_parts.c). */
enum stage_result stage_move(struct stage *x);

#endif
