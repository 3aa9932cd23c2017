/* The maintenance state on this machine's disk, in UPKEEP_DIR (accessible only to root): the step's
 * journal (lock_journal.h), and a note with the outcome of a step that only this machine can know. A
 * process must hold the file lock to act on them. */
#ifndef AGENT_MAINTENANCE_STATE_H
#define AGENT_MAINTENANCE_STATE_H

#include "agent/base/common/error.h"
#include "agent/base/common/state_file.h"
#include "agent/lifecycle/maintenance/command_result.h"
#include "agent/lifecycle/maintenance/lock_journal.h"
#include <sys/types.h>

#define STATE_NOTE UPKEEP_DIR "/step.json"

/* Takes an flock, which is held until the descriptor is closed. Returns -EBUSY if another process is using
 * the journal. */
[[nodiscard]] int state_lock(int *ret_fd, struct error *e);

/* Loads the journal. Unrecognized content is reported in *ret as LOCK_UNRECOGNIZED. Returns a negative
 * errno with *e if the file cannot be read. */
[[nodiscard]] int state_journal_load(const struct lock_step_type *rollout, struct lock_journal *ret,
                                     struct error *e);
[[nodiscard]] int state_journal_store(const struct lock_journal *j, struct error *e);

/* The note about a command, or about a maintenance period with a begin and an end. */
struct state_note {
        uint64_t id;          /* the ID of its lock; 0: there is no note */
        char boot[LOCK_BOOT]; /* the boot ID when it started */
        pid_t pid;            /* the command's process, or the leader of the session that ran `begin`; or 0 */
        uint64_t started;     /* its start time from /proc, which guards against PID reuse */
        bool ended;           /* the operator has run `maintenance end` */
        struct command_result command;
};
[[nodiscard]] int state_note_load(struct state_note *ret, struct error *e);
[[nodiscard]] int state_note_store(const struct state_note *n, struct error *e);
/* Fills in pid and started. Returns -ESRCH if the process does not exist. */
int state_note_process(struct state_note *n, pid_t pid);
/* Returns true if that process is still running. */
bool state_note_runs(const struct state_note *n, const char *boot);
/* Returns true if the caller descends from that process, which must be running. */
bool state_note_is_ancestor(const struct state_note *n);
/* Returns the result of the journal's step, if that is a command. `boot` is the current boot ID. */
struct command_result state_command_result(const struct lock_journal *j, const char *boot);

#endif
