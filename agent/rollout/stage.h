/* What this master does next in the stage that the record is in. What needs no turn is done here and now;
 * that may take minutes (images, a snapshot). */
#ifndef AGENT_ROLLOUT_STAGE_H
#define AGENT_ROLLOUT_STAGE_H

#include "agent/generation/progress.h"
#include "agent/maintenance/lock_journal.h"

#define STAGE_CHANGE "generation " /* how the name of each step begins */
#define STAGE_HOLDS  "holds: "     /* and the reason, where --hold has stopped it */

enum stage_result {
        STAGE_NOTHING,
        STAGE_RECORD, /* the record has changed in memory: write it, read it, and ask again */
        STAGE_WAIT,   /* `why` says for what */
        STAGE_STEP,   /* `due` needs the turn */
};
struct stage {
        const struct config *config;
        const struct etcd_client *etcd;
        struct declared *declared;
        const json_t *listed;
        json_t **plan; /* the caller's; it becomes that of the wanted generation */
        bool paused;

        struct lock_due due;
        struct error why;
};

/* Where progress_concerns() this master. */
enum stage_result stage_next(struct stage *x);

#endif
