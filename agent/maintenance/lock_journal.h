/* The journal of a step, on this machine's disk: how far the step is. Each transition is written, as a whole
 * and synced, before it is acted on, so a program that was killed goes on from here, and a new release ends
 * what an old one began (rule 11). One process at a time goes by it: the caller has a lock. Pure. */
#ifndef AGENT_MAINTENANCE_LOCK_JOURNAL_H
#define AGENT_MAINTENANCE_LOCK_JOURNAL_H

#include "agent/maintenance/lock_record.h"

#define LOCK_JOURNAL "/var/lib/triarch/upkeep/turn.json"
enum { LOCK_JOURNAL_MAX = 4 * 1024 };

/* Steps, each with a word that stays. A later release adds more at the end. */
enum lock_step {
        LOCK_STEP_NONE,
        LOCK_STEP_FILES,              /* "files": stops nothing, needs no turn */
        LOCK_STEP_CONTROLLER_MANAGER, /* "controller-manager": restart it */
        LOCK_STEP_SCHEDULER,          /* "scheduler" */
        LOCK_STEP_APISERVER,          /* "apiserver" */
        LOCK_STEP_ETCD,               /* "etcd" */
        LOCK_STEP_COMMAND,            /* "command": `maintenance run`; may stop the machine */
        LOCK_STEP_MAINTENANCE,        /* "maintenance": from `maintenance begin` to `maintenance end` */
        LOCK_STEP_DEFRAGMENT,         /* "defragment": blocks this member of etcd */
        /* Of a new generation (agent/rollout): each can be taken back. */
        LOCK_STEP_NEW_HOST,               /* "new-host": chronyd or the container runtime restarts */
        LOCK_STEP_NEW_CREDENTIALS,        /* "new-credentials": names in certificates, kubeconfigs */
        LOCK_STEP_NEW_ETCD,               /* "new-etcd": another manifest */
        LOCK_STEP_NEW_APISERVER,          /* "new-apiserver" */
        LOCK_STEP_NEW_CONTROLLER_MANAGER, /* "new-controller-manager" */
        LOCK_STEP_NEW_SCHEDULER,          /* "new-scheduler" */
        LOCK_STEP_NEW_KUBELET,            /* "new-kubelet": that of another minor may restart all pods */
        LOCK_STEP_NEW_AGENT,              /* "new-agent": this master has no vote meanwhile */
        LOCK_STEPS,
};
static inline bool lock_step_is_new(enum lock_step s) {
        return s >= LOCK_STEP_NEW_HOST && s <= LOCK_STEP_NEW_AGENT;
}
const char *lock_step_word(enum lock_step s);
enum lock_stops lock_step_stops(enum lock_step s);

/* The one step that is next on this machine. */
struct lock_due {
        enum lock_step step;      /* NONE: nothing is due */
        char change[LOCK_CHANGE]; /* what it belongs to, the same on all masters: "loopback 2027", "command
                                     dnf upgrade". Refuted on one, it begins on no other */
        bool can_roll_back;       /* the old files are kept, and are still good */
        bool by_command;          /* a person asks for it here and now */
        bool again;               /* and knows that it was refuted (--again) */
        bool reboots;             /* proven only under another boot id */
        bool last_week;           /* something ends within a week (rule 5, one master alone) */
};

/* Words as in the file. Between BEGUN and HELD something of this machine may be stopped or unproven: the
 * other masters are told so (lock_busy()). */
enum lock_phase {
        LOCK_IDLE,         /* "idle" */
        LOCK_ASKING,       /* "asking": the turn may be ours, or become it */
        LOCK_READY,        /* "ready": it is; looking again, going on standby */
        LOCK_BEGUN,        /* "begun": the step may have been done */
        LOCK_VERIFYING,    /* "proving": it was */
        LOCK_ROLLING_BACK, /* "taking-back" */
        LOCK_HALTED,       /* "held": that failed; only the old files are tried, until a person has looked */
        LOCK_ENDING,       /* "ending": standby off, then the turn is cleared */
        LOCK_LATER,        /* "later": came to nothing; tried again after a while */
        LOCK_UNRECOGNIZED, /* not understood: left alone, and named */
};
const char *lock_phase_word(enum lock_phase p);

enum lock_outcome { LOCK_OPEN, LOCK_VERIFIED, LOCK_FAILED_HERE, LOCK_UNKNOWN };

struct lock_journal {
        enum lock_phase phase;
        struct lock_due due;
        uint64_t id;          /* of the turn, as in the record */
        char boot[LOCK_BOOT]; /* when the step was begun */
        enum lock_outcome outcome;
        unsigned tries; /* that came to nothing, of this change */
        bool standby;   /* this step put the master on standby, and ends it */
        bool rescue;    /* rule 12, in whichever phase: this member may be blocked */
        uint64_t seen; /* highest number of the record that this machine knows: a lower one says that etcd was
                          set back */
        char strange[LOCK_WORD]; /* the word that was not understood */
};

/* A text that is not understood, or is of a later release, gives LOCK_UNRECOGNIZED: cannot fail. No file: a
 * journal of zeros. */
void lock_journal_parse(const char *text, size_t size, struct lock_journal *ret);
/* Into out, NUL-terminated. Its length, or -ENOMEM. LOCK_JOURNAL_MAX is enough for each journal. */
int lock_journal_render(const struct lock_journal *j, char *out, size_t size);
/* What the other masters are told: something is stopped or unproven here. */
bool lock_busy(const struct lock_journal *j);

#endif
