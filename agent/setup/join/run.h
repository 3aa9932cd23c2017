/* The steps of `triarch join`. They are idempotent, and a journal records their progress (journal.h). The
 * next run completes a run that was interrupted at any point. A run that the master refuses leaves nothing
 * behind. */
#ifndef AGENT_JOIN_RUN_H
#define AGENT_JOIN_RUN_H

#include "agent/setup/join/context.h"

/* One step of a join. The journal stores the words of the completed steps, and a join runs the remaining
 * steps in table order. A release may therefore add and reorder steps, but must not change the meaning of
 * a word. Any step may run twice, and a new step may run late, after the steps that an older release has
 * completed. */
struct join_step {
        const char *word;
        /* A step has one of these two functions. The payload is what the master sent at enrollment. A run
         * loads it once, and wipes it when a step has deleted it from the journal. */
        int (*run)(struct join *join, struct error *e);
        int (*use_payload)(struct join *join, const struct enroll_payload *payload, struct error *e);
        int (*before)(struct join *join, struct error *e); /* may be NULL */
        /* The payload is requested for this step if the journal has none. The step changes only the journal,
         * and stores the configuration that all others need. */
        bool enrolls;
};
const struct join_step *join_steps(enum enroll_role role);          /* terminated by a NULL word */
const struct join_step *join_next_step(const struct join_state *s); /* NULL if all are done */

/* Runs all remaining steps. */
[[nodiscard]] int join_run(struct join *join, struct error *e);
/* Undoes an unfinished join. Only join->root must be set. The next run completes an interrupted undo. */
[[nodiscard]] int join_undo(struct join *join, struct error *e);
struct reset;
/* Leaves etcd using the join journal, because a join adds its member before it writes the manifest. */
void join_leave_by_journal(struct reset *r);
void join_done(struct join *join);

#endif
