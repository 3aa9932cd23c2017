/* The journal on this machine's disk, which records the progress of a step. Each transition is written
 * atomically and synced before it is acted on. A process that was killed therefore resumes from the
 * journal, and a new release finishes what an older one began (rule 11). Only one process uses it at a
 * time: the caller holds a file lock. Pure. */
#ifndef AGENT_MAINTENANCE_LOCK_JOURNAL_H
#define AGENT_MAINTENANCE_LOCK_JOURNAL_H

#include "agent/lifecycle/maintenance/lock_record.h"

#define LOCK_JOURNAL "/var/lib/triarch/upkeep/turn.json"
enum { LOCK_JOURNAL_MAX = 4 * 1024 };

/* The steps. Their names in the journal never change, and newer releases append new steps. */
enum lock_step {
        LOCK_STEP_NONE,
        LOCK_STEP_FILES,              /* "files": stops nothing and needs no lock */
        LOCK_STEP_CONTROLLER_MANAGER, /* "controller-manager": restart it */
        LOCK_STEP_SCHEDULER,          /* "scheduler" */
        LOCK_STEP_APISERVER,          /* "apiserver" */
        LOCK_STEP_ETCD,               /* "etcd" */
        LOCK_STEP_COMMAND,            /* "command": `maintenance run`; may stop the machine */
        LOCK_STEP_MAINTENANCE,        /* "maintenance": from `maintenance begin` to `maintenance end` */
        LOCK_STEP_DEFRAGMENT,         /* "defragment": blocks this etcd member */
        LOCK_STEP_ROLLOUT,            /* a step of a new generation: see struct lock_step_type */
};
/* All that the lock knows about a step. The rollout defines its own (agent/lifecycle/rollout/apply/step.h).
 */
struct lock_step_type {
        const char *word; /* the name in the journal and in the record */
        enum lock_stops stops;
        bool may_remove_vip; /* the VIP's downtime cannot be measured */
};
/* Describe a step other than LOCK_STEP_ROLLOUT. */
const char *lock_step_word(enum lock_step s);
enum lock_stops lock_step_stops(enum lock_step s);

/* The next step on this machine. */
struct lock_due {
        enum lock_step step;               /* LOCK_STEP_NONE: nothing is due */
        const struct lock_step_type *type; /* only for LOCK_STEP_ROLLOUT; static */
        char change[LOCK_CHANGE]; /* the change's name, the same on all masters: "loopback 2027", "command dnf
                                     upgrade". If it fails on one master, it begins on no other */
        bool can_roll_back;       /* the old files are kept and still valid */
        bool by_command;          /* the operator requests it here and now */
        bool again;               /* the operator retries it after a failure (--again) */
        bool reboots;             /* verified only under a different boot ID */
        bool last_week;           /* something expires within a week (rule 5, single master) */
};
const struct lock_step_type *lock_due_type(const struct lock_due *due);
static inline enum lock_stops lock_due_stops(const struct lock_due *due) {
        return lock_due_type(due)->stops;
}

/* The phases, with their names in the file. From LOCK_BEGUN to LOCK_HALTED, a component of this machine
 * may be stopped or unverified, and the other masters are told so (lock_busy()). */
enum lock_phase {
        LOCK_IDLE,         /* "idle" */
        LOCK_ASKING,       /* "asking": acquiring the lock, which may already be ours */
        LOCK_READY,        /* "ready": the lock is held; probing again and entering standby */
        LOCK_BEGUN,        /* "begun": the step may have been performed */
        LOCK_VERIFYING,    /* "proving": the step was performed */
        LOCK_ROLLING_BACK, /* "taking-back" */
        LOCK_HALTED, /* "held": the rollback failed; retries only the old files until the operator acts */
        LOCK_ENDING, /* "ending": leaving standby, then releasing the lock */
        LOCK_LATER,  /* "later": the step did not succeed, and is retried after a delay */
        LOCK_UNRECOGNIZED, /* the journal is not understood; it is reported and left untouched */
};
const char *lock_phase_word(enum lock_phase p);

enum lock_outcome { LOCK_OPEN, LOCK_VERIFIED, LOCK_FAILED_HERE, LOCK_UNKNOWN };

struct lock_journal {
        enum lock_phase phase;
        struct lock_due due;
        uint64_t id;          /* the lock's ID, as in the record */
        char boot[LOCK_BOOT]; /* the boot ID when the step began */
        enum lock_outcome outcome;
        unsigned tries; /* inconclusive attempts at this change */
        bool standby;   /* this step put the master in standby, and must end it */
        bool rescue;    /* rule 12, in any phase: this member may be blocked */
        uint64_t seen;  /* highest record number seen here; a lower one shows that etcd was reverted */
        char unrecognized[LOCK_WORD]; /* the word that was not recognized */
};

/* Parses a journal. Cannot fail: invalid text, or a journal from a newer release, gives LOCK_UNRECOGNIZED.
 * A missing file corresponds to a zeroed journal. `rollout` lists the rollout's steps, up to an entry without
 * a word. */
void lock_journal_parse(const char *text, size_t size, const struct lock_step_type *rollout,
                        struct lock_journal *ret);
/* Writes the journal to `out`, NUL-terminated. Returns its length, or -ENOMEM. LOCK_JOURNAL_MAX is enough
 * for any journal. */
int lock_journal_render(const struct lock_journal *j, char *out, size_t size);
/* Returns true from the request for the lock until its release, and for an unrecognized journal. */
static inline bool lock_in_step(const struct lock_journal *j) {
        return j->phase != LOCK_IDLE && j->phase != LOCK_LATER;
}
/* Returns true if something on this machine is stopped or unverified. The other masters are told this
 * value. */
bool lock_busy(const struct lock_journal *j);

#endif
