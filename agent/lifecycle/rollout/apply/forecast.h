/* The steps of a rollout as the operator sees them, with their expected durations. A step is one master's
 * share of one stage. The list comes from playing a copy of the record through
 * agent/state/generation/progress.h, so its order is the engine's own. Pure. */
#ifndef AGENT_ROLLOUT_FORECAST_H
#define AGENT_ROLLOUT_FORECAST_H

#include "agent/base/common/step_progress.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/rollout/apply/pace.h"

/* Masks of work have a bit for each enum plan_part, and these. */
enum {
        FORECAST_DRAIN = PACE_PART(PLAN_PARTS),
        FORECAST_ETCD_MINOR = FORECAST_DRAIN << 1,
        FORECAST_UNKNOWN = FORECAST_DRAIN << 2
};

/* The input of a forecast: which parts each master changes in each generation, taken from the masters'
 * plans at the time of the preview. It is for display only, and has its own key in etcd:
 *
 *      {"format": 1, "id": CHANGE, "steps": 9, "addons": true,
 *       "work": {GENERATION: {NODE: ["drain", "etcd", "kubelet"]}}}
 *
 * A rollout that an older release has started has no such key. */
struct forecast_input {
        unsigned steps; /* of the whole route; 0: unknown */
        bool addons;    /* an add-on changes */
        json_t *work;   /* owned; may be NULL */
};
void forecast_input_done(struct forecast_input *in);

/* Returns the names of the work in a plan that takes time. `earlier` is the plan for the previous generation
 * of the route, made from the same files, or NULL. */
json_t *forecast_work_names(const struct plan *plan, const struct plan *earlier);
/* Sets the names of the work in a generation, by master. Consumes `nodes`. */
void forecast_input_set(struct forecast_input *in, int64_t generation, json_t *nodes);
/* Returns the mask of a master's work. Pure. */
unsigned forecast_work(const struct forecast_input *in, int64_t generation, const char *node);

/* Loads the input of the change `id`. *ret is empty if there is none, or if etcd does not respond. */
void forecast_input_load(const struct etcd_client *c, int64_t id, struct forecast_input *ret);
/* Stores it. A failure costs only the details of the display, so it is ignored. */
void forecast_input_store(const struct etcd_client *c, int64_t id, const struct forecast_input *in);

struct forecast_step {
        enum record_stage stage;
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
int forecast_make(const struct record *rec, const json_t *listed, const struct forecast_input *in,
                  struct forecast *ret);
/* Returns the current and the later steps as a list of step_list_add(). */
json_t *forecast_list(const struct forecast *f);
/* Describes the current step. `node` is the master that the rollout waits for, and `state` its status. */
void forecast_progress(const struct forecast *f, const struct record *rec, const char *node,
                       const struct node_state *state, int64_t now_s, struct step_progress *ret);

#endif
