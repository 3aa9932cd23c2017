/* The journal of a step, on this machine's disk: how far the step is. Each transition is written, as a whole
 * and synced, before it is acted on, so a program that was killed goes on from here, and a new release ends
 * what an old one began (rule 11). One process at a time goes by it: the caller has a lock. Pure. */
#ifndef AGENT_MAINTENANCE_LOCK_JOURNAL_H
#define AGENT_MAINTENANCE_LOCK_JOURNAL_H

#include "agent/maintenance/lock_record.h"

#define TURN_JOURNAL "/var/lib/triarch/upkeep/turn.json"
enum { TURN_JOURNAL_MAX = 4 * 1024 };

/* Steps, each with a word that stays. A later release adds more at the end. */
enum turn_step {
        TURN_STEP_NONE,
        TURN_STEP_FILES,              /* "files": stops nothing, needs no turn */
        TURN_STEP_CONTROLLER_MANAGER, /* "controller-manager": restart it */
        TURN_STEP_SCHEDULER,          /* "scheduler" */
        TURN_STEP_APISERVER,          /* "apiserver" */
        TURN_STEP_ETCD,               /* "etcd" */
        TURN_STEP_COMMAND,            /* "command": `maintenance run`; may stop the machine */
        TURN_STEP_MAINTENANCE,        /* "maintenance": from `maintenance begin` to `maintenance end` */
        TURN_STEP_DEFRAGMENT,         /* "defragment": blocks this member of etcd */
        /* Of a new generation (agent/rollout): each can be taken back. */
        TURN_STEP_NEW_HOST,               /* "new-host": chronyd or the container runtime restarts */
        TURN_STEP_NEW_CREDENTIALS,        /* "new-credentials": names in certificates, kubeconfigs */
        TURN_STEP_NEW_ETCD,               /* "new-etcd": another manifest */
        TURN_STEP_NEW_APISERVER,          /* "new-apiserver" */
        TURN_STEP_NEW_CONTROLLER_MANAGER, /* "new-controller-manager" */
        TURN_STEP_NEW_SCHEDULER,          /* "new-scheduler" */
        TURN_STEP_NEW_KUBELET,            /* "new-kubelet": that of another minor may restart all pods */
        TURN_STEP_NEW_AGENT,              /* "new-agent": this master has no vote meanwhile */
        TURN_STEPS,
};
static inline bool turn_step_is_new(enum turn_step s) {
        return s >= TURN_STEP_NEW_HOST && s <= TURN_STEP_NEW_AGENT;
}
const char *turn_step_word(enum turn_step s);
enum turn_stops turn_step_stops(enum turn_step s);

/* The one step that is next on this machine. */
struct turn_due {
        enum turn_step step;      /* NONE: nothing is due */
        char change[TURN_CHANGE]; /* what it belongs to, the same on all masters: "loopback 2027", "command
                                     dnf upgrade". Refuted on one, it begins on no other */
        bool can_take_back;       /* the old files are kept, and are still good */
        bool by_command;          /* a person asks for it here and now */
        bool again;               /* and knows that it was refuted (--again) */
        bool reboots;             /* proven only under another boot id */
        bool last_week;           /* something ends within a week (rule 5, one master alone) */
};

/* Words as in the file. Between BEGUN and HELD something of this machine may be stopped or unproven: the
 * other masters are told so (turn_busy()). */
enum turn_phase {
        TURN_IDLE,        /* "idle" */
        TURN_ASKING,      /* "asking": the turn may be ours, or become it */
        TURN_READY,       /* "ready": it is; looking again, going on standby */
        TURN_BEGUN,       /* "begun": the step may have been done */
        TURN_PROVING,     /* "proving": it was */
        TURN_TAKING_BACK, /* "taking-back" */
        TURN_HELD,        /* "held": that failed; only the old files are tried, until a person has looked */
        TURN_ENDING,      /* "ending": standby off, then the turn is cleared */
        TURN_LATER,       /* "later": came to nothing; tried again after a while */
        TURN_STRANGE,     /* not understood: left alone, and named */
};
const char *turn_phase_word(enum turn_phase p);

enum turn_outcome { TURN_OPEN, TURN_PROVEN, TURN_REFUTED_HERE, TURN_UNKNOWN };

struct turn_journal {
        enum turn_phase phase;
        struct turn_due due;
        uint64_t id;          /* of the turn, as in the record */
        char boot[TURN_BOOT]; /* when the step was begun */
        enum turn_outcome outcome;
        unsigned tries; /* that came to nothing, of this change */
        bool standby;   /* this step put the master on standby, and ends it */
        bool rescue;    /* rule 12, in whichever phase: this member may be blocked */
        uint64_t seen; /* highest number of the record that this machine knows: a lower one says that etcd was
                          set back */
        char strange[TURN_WORD]; /* the word that was not understood */
};

/* A text that is not understood, or is of a later release, gives TURN_STRANGE: cannot fail. No file: a
 * journal of zeros. */
void turn_journal_parse(const char *text, size_t size, struct turn_journal *ret);
/* Into out, NUL-terminated. Its length, or -ENOMEM. TURN_JOURNAL_MAX is enough for each journal. */
int turn_journal_render(const struct turn_journal *j, char *out, size_t size);
/* What the other masters are told: something is stopped or unproven here. */
bool turn_busy(const struct turn_journal *j);

#endif
