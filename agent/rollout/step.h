/* One part of the plan as a step of the turn (agent/maintenance/lock.h): doing it, taking it back, and what
 * became of it. All that is needed is on this disk, for the step may have broken etcd. */
#ifndef AGENT_ROLLOUT_STEP_H
#define AGENT_ROLLOUT_STEP_H

#include "agent/maintenance/lock.h"
#include "agent/rollout/plan.h"

static inline enum lock_step step_of(enum plan_part p) {
        return (enum lock_step)(LOCK_STEP_NEW_HOST + p);
}

/* Written before the step acts, as UPKEEP_DIR/new-step.json. */
struct step {
        uint64_t lock_state; /* id in the journal; 0: there is none */
        int64_t id, round;   /* of the change, and of its way, as agent/generation/record.h has them */
        int64_t settle_us;
        enum plan_direction way;
        int64_t began_us;       /* wall clock */
        bool done, rolled_back; /* of what is no pod */
        int64_t unit_us;        /* since when its unit runs, by the last restart */
        int failures;           /* of that unit, by then */
        bool risen;             /* all members of etcd have the new minor: its old file would not start */
        char why[DECLARED_WHY]; /* it was refuted; "" */
        unsigned baseline;      /* of a pod: its probes that failed before the step (readiness.h) */
};
void step_load(struct step *ret);

/* *s has id, round, settle_us and way. */
enum lock_result step_act(const struct config *c, json_t *plan, struct step *s, const struct lock_journal *j,
                          uint64_t until_us, struct error *e);
enum lock_result step_roll_back(json_t *plan, const struct lock_journal *j, uint64_t until_us,
                                struct error *e);
/* A part that restarts nothing and needs no proof, without the turn. */
int step_put(json_t *plan, enum plan_part p, enum plan_direction w, struct error *e);

/* Between two looks. */
struct step_watch {
        char container[128];
        uint64_t failing_us; /* since when a probe of that container is misconfigured; 0: none is */
        struct error lacks;  /* what proof still waits for; its message may be "" */
};
/* Sets effect, proof, foreign and settle_us. A part that a person has mended counts as not done from then on.
 */
void step_judge(const struct config *c, const struct etcd_client *etcd, json_t *plan,
                const struct lock_journal *j, struct step_watch *w, struct lock_facts *f);

#endif
