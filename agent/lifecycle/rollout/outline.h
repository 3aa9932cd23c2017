/* The outline of a rollout: which parts each master changes in each generation, taken from the masters'
 * plans at the time of the preview. It is for display only, and has its own key in etcd:
 *
 *      {"format": 1, "id": CHANGE, "steps": 9, "addons": true,
 *       "work": {GENERATION: {NODE: ["drain", "etcd", "kubelet"]}}}
 *
 * A rollout that an older release has started has no outline. */
#ifndef AGENT_ROLLOUT_OUTLINE_H
#define AGENT_ROLLOUT_OUTLINE_H

#include "agent/lifecycle/rollout/plan.h"

/* Masks of work have a bit for each enum plan_part, and these. */
#define WORK_PART(p) (1U << (p))
enum {
        WORK_DRAIN = WORK_PART(PLAN_PARTS),
        WORK_ETCD_MINOR = WORK_DRAIN << 1,
        WORK_UNKNOWN = WORK_DRAIN << 2
};

struct outline {
        unsigned steps; /* of the whole route; 0: unknown */
        bool addons;    /* an add-on changes */
        json_t *work;   /* owned; may be NULL */
};
void outline_done(struct outline *o);

/* Returns the names of the work in a plan that takes time. `earlier` is the plan for the previous generation
 * of the route, made from the same files, or NULL. */
json_t *outline_work_names(const struct plan *plan, const struct plan *earlier);
/* Builds the outline, except for `steps`, from a preview (agent/cli/change_preview.h). Pure. */
void outline_of_preview(const json_t *preview, struct outline *ret);
/* Returns the mask of a master's work. Pure. */
unsigned outline_work(const struct outline *o, int64_t generation, const char *node);

/* Loads the outline of the change `id`. *ret is empty if there is none, or if etcd does not respond. */
void outline_load(const struct etcd_client *c, int64_t id, struct outline *ret);
/* Stores it. A failure costs only the details of the display, so it is ignored. */
void outline_store(const struct etcd_client *c, int64_t id, const struct outline *o);

#endif
