/* One or more parts of the plan as a step under the maintenance lock (agent/lifecycle/maintenance/lock.h):
 * performing it, rolling it back, and verifying it. Everything needed is on the local disk, because the step
 * may have broken etcd. */
#ifndef AGENT_ROLLOUT_STEP_H
#define AGENT_ROLLOUT_STEP_H

#include "agent/lifecycle/rollout/apply/pace.h"

/* The rollout's steps for the lock, indexed by enum plan_part and terminated by an empty entry. */
extern const struct lock_step_type step_types[];

/* Returns the leading part of the step that a journal of LOCK_STEP_ROLLOUT is about. */
static inline enum plan_part step_part(const struct lock_journal *j) {
        return (enum plan_part)(j->due.type - step_types);
}

/* The step's state, written to UPKEEP_DIR/new-step.json before the step acts. */
struct step {
        uint64_t lock_id;  /* the lock's ID in the journal; 0: there is no step */
        int64_t id, round; /* the change's ID and round, as in agent/state/generation/record.h */
        int64_t settle_us;
        unsigned parts; /* this and the next two are from struct pace_step; 0: only the journal's part */
        enum lock_settle settle;
        bool observed;
        enum plan_direction way;
        int64_t began_us;       /* wall clock */
        int64_t healthy_us;     /* wall clock: since when the component of an observed step has worked */
        bool done, rolled_back; /* for parts other than pods */
        int64_t unit_us;        /* when its unit became active after the last restart */
        int failures;           /* the unit's failure count at that time */
        bool all_upgraded;      /* all etcd members run the new minor version: the old one would not start */
        char why[RECORD_WHY];   /* why the step failed, or "" */
        unsigned baseline;      /* the pods' probes that failed before the step (readiness.h) */
};
void step_load(struct step *ret);

/* Performs the step. The caller has set the fields from `id` to `way` in *s. */
[[nodiscard]] enum lock_result step_act(const struct config *c, struct plan *plan, struct step *s,
                                        const struct lock_journal *j, uint64_t until_us, struct error *e);
[[nodiscard]] enum lock_result step_roll_back(const struct config *c, struct plan *plan,
                                              const struct lock_journal *j, uint64_t until_us,
                                              struct error *e);
/* Applies a part that restarts nothing and needs no verification, without the maintenance lock. */
[[nodiscard]] int step_put(struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e);

/* The state that is kept between two probes. */
struct step_watch {
        struct pod_watch {
                char container[128];
                uint64_t failing_us; /* since when a probe of that container is misconfigured; 0: none is */
                int64_t base_us;     /* wall clock: when the step's earlier pods first passed; 0: not yet */
        } pods[PLAN_PARTS];
        bool passed;          /* the last probe passed */
        struct error missing; /* what the verification is waiting for; its message may be "" */
};
/* Evaluates the step, and updates *state, which starts as f->step. A part that the operator has
 * fixed manually counts as not done from then on. */
void step_verify(const struct config *c, const struct etcd_client *etcd, struct plan *plan,
                 const struct lock_journal *j, struct step_watch *w, const struct lock_facts *f,
                 struct lock_step_state *state);

#endif
