/* The pace of a rollout on one master: which parts of its plan restart together, and how long each step must
 * stay healthy (rule 3 of agent/lifecycle/maintenance/lock_rules.h). Pure.
 *
 * The static pods restart in one step. The first master that changes a component is its canary, and waits
 * for the whole settle time once. Any other step waits only as long as something depends on it. */
#ifndef AGENT_ROLLOUT_PACE_H
#define AGENT_ROLLOUT_PACE_H

#include "agent/lifecycle/maintenance/lock.h"
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/state/generation/progress.h"

/* Sets of parts are bit masks. */
#define PACE_PART(p) (1U << (p))
#define PACE_PODS                                                                                            \
        (PACE_PART(PLAN_ETCD) | PACE_PART(PLAN_APISERVER) | PACE_PART(PLAN_CONTROLLER_MANAGER) |             \
         PACE_PART(PLAN_SCHEDULER))

struct pace_work {
        unsigned parts;  /* those that still need a step on this master in this stage; not 0 */
        unsigned all;    /* the same, and those that have had their step */
        bool canary;     /* no master has run one of `all` for the whole settle time */
        bool upgrade;    /* versions change, so a new kubelet may follow and prevent a rollback */
        bool etcd_minor; /* etcd has a point of no return, which no other component may share */
        bool drains;     /* the master is drained before its kubelet restarts */
        bool late;       /* only kubelets are left: the pods in `all` had their step in an earlier stage */
        bool back;       /* the rollout is being rolled back, to files that have worked before */
        bool descends;   /* the parts are applied in reverse order */
};
struct pace_step {
        enum plan_part lead; /* the part that stops the most; it is the step's type for the lock */
        unsigned parts;
        enum lock_settle settle;
        bool observed; /* after the step, the master watches for a late failure (driver.c) */
};
/* Describes the work in the record's current stage, without `etcd_minor` and `drains`. */
struct pace_work pace_work_of(const struct record *rec, unsigned parts, unsigned all);
/* Notes in the record that a master has completed its work, whose last step may be `observed`. */
void pace_record(struct record *rec, const char *node, const struct pace_work *w, bool observed);
/* Returns the next step. */
struct pace_step pace_next(const struct pace_work *w);
/* Returns the wait after old files were restored. */
enum lock_settle pace_rollback(unsigned parts);
/* Returns the name of a step for the operator: that of its only part, or "control plane". */
const char *pace_name(const struct pace_step *s);

#endif
