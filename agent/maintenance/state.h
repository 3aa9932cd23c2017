/* What upkeep has on this machine's disk, below UPKEEP_DIR (root's alone): the journal of the step
 * (lock_journal.h), and beside it what became of a step that only this machine can tell. Whoever goes by them
 * has the lock. */
#ifndef AGENT_MAINTENANCE_STATE_H
#define AGENT_MAINTENANCE_STATE_H

#include "agent/base/error.h"
#include "agent/base/state_file.h"
#include "agent/maintenance/lock_journal.h"
#include <sys/types.h>

#define UPKEEP_NOTE UPKEEP_DIR "/step.json"

/* An flock, held until the descriptor is closed. -EBUSY: another process goes by the journal now. */
int upkeep_lock(int *ret_fd, struct error *e);

/* What is not understood is in *ret (LOCK_UNRECOGNIZED). Negative errno with *e: the disk does not tell. */
int upkeep_journal_load(struct lock_journal *ret, struct error *e);
int upkeep_journal_store(const struct lock_journal *j, struct error *e);

/* Of a command, or of a maintenance that has a begin and an end. */
struct upkeep_note {
        uint64_t id;          /* of the turn it belongs to; 0: there is none */
        char boot[LOCK_BOOT]; /* when it was started */
        pid_t pid;            /* of a command, 0 otherwise */
        uint64_t started;     /* its start, as /proc tells it: with that the number is never another's */
        bool ended;           /* `maintenance end` was said */
};
int upkeep_note_load(struct upkeep_note *ret, struct error *e);
int upkeep_note_store(const struct upkeep_note *n, struct error *e);
/* Fills in pid and started. -ESRCH. */
int upkeep_note_process(struct upkeep_note *n, pid_t pid);
/* Does that process live? */
bool upkeep_note_runs(const struct upkeep_note *n, const char *boot);

#endif
