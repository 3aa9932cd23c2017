/* The state of the operator's work on this master, from `maintenance run` or `maintenance begin`. The lock's
 * decisions, the commands and their messages all ask work_read(). Blocks briefly. */
#ifndef AGENT_MAINTENANCE_WORK_H
#define AGENT_MAINTENANCE_WORK_H

#include "agent/base/clients/shutdown.h"
#include "agent/lifecycle/maintenance/lock.h"

enum work_state {
        WORK_NOT_BEGUN,
        WORK_COMMAND_RUNS,
        WORK_OPEN, /* until `maintenance end` */
        /* The work is over, but the lock must also cover these two. */
        WORK_SHUTDOWN_SCHEDULED,
        WORK_SHUTTING_DOWN, /* also if systemd does not respond */
        WORK_OVER,
};
struct work_status {
        enum work_state state;
        struct shutdown_schedule schedule; /* with WORK_SHUTDOWN_SCHEDULED */
};

static inline bool work_is_step(enum lock_step step) {
        return step == LOCK_STEP_COMMAND || step == LOCK_STEP_MAINTENANCE;
}

/* Derives the state from the journal, whose step must satisfy work_is_step(), and from the note (state.h). */
struct work_status work_read(const struct lock_journal *j);
enum lock_effect work_effect(enum work_state state);

/* Returns true if the caller is part of the command of `maintenance run`. */
bool work_runs_caller(const struct lock_journal *j);
/* Returns the leader of the session that has run `maintenance begin`, if it still runs and the caller is no
 * part of it; otherwise 0. A cron job, a unit and a login each have a session, which a playbook's task does
 * not outlive. So this tells a second tool from one that is run again. */
pid_t work_other_session(const struct lock_journal *j);
/* Records the caller's session for the open maintenance, unless the recorded one still runs. A failure only
 * lets another tool share the maintenance. Needs the file lock. */
void work_record_session(void);

enum { WORK_TEXT_SIZE = 512 };
/* Says that `node` keeps the lock for a scheduled shutdown, and how to cancel that. Returns out. Pure. */
const char *work_schedule_text(const char *node, const struct shutdown_schedule *schedule,
                               char out[WORK_TEXT_SIZE]);
/* Copies that text from the status that the lock's holder has published (node_state.h). Returns false, with
 * an empty text, if it has published anything else or etcd does not respond. */
struct etcd_client;
bool work_schedule_text_load(const struct etcd_client *etcd, const char *holder, char out[WORK_TEXT_SIZE]);

#endif
