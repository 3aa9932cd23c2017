/* The steps of a rollout as the operator sees them, with their expected durations. A step is one master's
 * share of one stage. The list comes from playing a copy of the record through
 * agent/state/generation/progress.h, so its order is the engine's own. Pure. */
#ifndef AGENT_ROLLOUT_FORECAST_H
#define AGENT_ROLLOUT_FORECAST_H

#include "agent/base/common/step_progress.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/rollout/outline.h"

struct forecast_step {
        enum declared_stage stage;
        const char *node; /* borrowed from `listed`; NULL: all masters at once */
        char task[STEP_TASK];
        int64_t seconds; /* without image pulls and waits for the operator */
};
struct forecast {
        struct forecast_step *v; /* from the beginning of the desired generation or of its rollback */
        size_t n;
        size_t current; /* the index of the step in progress; n if there is none */
        size_t earlier; /* the number of steps of the generations that are already current */
};
void forecast_done(struct forecast *f);

/* Makes the forecast. It is empty if no rollout is in progress, or if the rollout is halted. Returns 0 or
 * -ENOMEM. */
int forecast_make(const struct declared *d, const json_t *listed, const struct outline *o,
                  struct forecast *ret);
/* Returns the current and the later steps as a list of step_list_add(). */
json_t *forecast_list(const struct forecast *f);
/* Describes the current step. `node` is the master that the rollout waits for, and `state` its status. */
void forecast_progress(const struct forecast *f, const struct declared *d, const char *node,
                       const struct node_state *state, int64_t now_s, struct step_progress *ret);

#endif
