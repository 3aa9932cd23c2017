/* This master's next action in the record's current stage. Work that needs no maintenance lock is done
 * immediately, and may take minutes (images, a snapshot). */
#ifndef AGENT_ROLLOUT_STAGE_H
#define AGENT_ROLLOUT_STAGE_H

#include "agent/lifecycle/maintenance/lock_journal.h"
#include "agent/lifecycle/rollout/apply/pace.h"
#include "agent/lifecycle/rollout/apply/vacate.h"
#include "agent/state/generation/progress.h"

enum stage_result {
        STAGE_NOTHING,
        STAGE_RECORD, /* the record changed in memory: store it, reload it, and call again */
        STAGE_WAIT,   /* `why` gives the reason */
        STAGE_STEP,   /* `due` needs the maintenance lock */
};
/* The work that this process need not repeat. It starts zeroed. */
struct stage_memory {
        struct stage_attempt {
                int64_t id, round, generation;
        } published;            /* the cluster's objects are those of this attempt */
        bool snapshot_failed;   /* the one before the point of no return */
        int64_t clock_until_us; /* when the wait for a wrong clock ends, by monotonic_us(); 0: not begun */
};
struct stage {
        const struct config *config;
        const struct etcd_client *etcd;
        struct record *record;
        const json_t *listed;
        struct plan **plan; /* owned by the caller; set to the desired generation's plan */
        struct stage_memory *memory;
        const struct lock_facts *facts;
        struct vacate *vacate;

        struct lock_due due;
        struct pace_step pace; /* with `due` */
        bool vacates;          /* with `due`: under the lock, vacate_step() comes first */
        bool needs_package;    /* with STAGE_WAIT: nothing else is missing */
        bool rests;            /* with STAGE_WAIT: only a change of the record ends the wait */
        bool works;            /* with STAGE_WAIT: call again at once */
        struct error why;
};

/* Performs or returns the next action. Call it only if progress_concerns() is true for this master. */
enum stage_result stage_next(struct stage *x);

/* Returns true if the master changes that part in the current stage, rather than in its other one. */
bool stage_has_part(const struct record *rec, const char *node, enum plan_part p);
/* Formats what the change names of this round begin with; the rest says what the step restarts. Returns the
 * length. */
size_t stage_change_prefix(const struct record *rec, char out[LOCK_CHANGE]);
/* Returns true if a change name (struct lock_due) belongs to a step of a rollout. */
bool stage_owns_change(const char *change);
/* Returns true if the reason that a master has published means that --hold has stopped the rollout. */
bool stage_is_held(const struct record *rec, const char *why);

#endif
