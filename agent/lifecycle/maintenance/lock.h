/* The maintenance lock's state machine: it decides when this master may stop something, and what to do
 * next (rules 4 to 7 and 10 to 12 of agent/lifecycle/maintenance/lock_rules.h). It is a pure value and uses
 * no clock, socket, file, log or heap.
 *
 * The caller runs a loop: it probes, gets the next action from lock_next(), performs it, reports the
 * result with lock_answer(), and probes again. Everything that must outlive the process is in the journal.
 * After a kill, the next process calls lock_init() with the journal from disk.
 *
 *      lock_init(&s, &journal);
 *      for (;;) {
 *              probe(&facts);
 *              lock_next(&s, &facts, &action);
 *              lock_answer(&s, &action, perform(&action), now());
 *      }
 *
 * The caller must:
 * - run only one process at a time, enforced by a file lock for the journal
 * - complete a probe within 15 seconds, by querying all masters in parallel with short timeouts
 * - pause for a few seconds after an action fails
 * - keep the journal permanently, even when nothing is due, because it stores the record's number */
#ifndef AGENT_MAINTENANCE_LOCK_H
#define AGENT_MAINTENANCE_LOCK_H

#include "agent/lifecycle/maintenance/lock_journal.h"

enum { LOCK_MASTERS = 16 };

/* A master in etcd's member list, as just probed. For a master that does not respond, every bool except
 * `self` and `voter` is false. */
struct lock_master {
        char name[NODE_NAME_SIZE];
        bool self;
        bool witness;   /* has no API server and never holds the VIP */
        bool voter;     /* is a voter in the committed member list; always false with an external etcd */
        bool in_sync;   /* its member responds, has a leader, and is not lagging */
        bool slow;      /* writes would fail if they needed its member instead of this master's (delay.h) */
        bool room;      /* its database file is well below the quota */
        bool answers;   /* its API server is ready at the node IP */
        bool reachable; /* its agent is reachable */
        bool leaving;   /* it may be shutting down, and then its member and API server are about to stop */
        bool busy;      /* its agent reports a step in progress: lock_busy() of its journal */
};

enum lock_read {
        LOCK_RECORD_UNREAD, /* no quorum, or no response */
        LOCK_RECORD_READ,   /* linearizable; a missing key is a zeroed record at revision 0 */
        LOCK_RECORD_NEWER,  /* -EPROTO: written by a newer release */
};
/* The effect of the step in the journal. In LOCK_ROLLING_BACK and LOCK_HALTED, this and enum lock_check
 * describe the rollback. */
enum lock_effect {
        LOCK_NOT_DONE, /* certainly not done, so it may be run (again); a command was never started */
        LOCK_RUNNING,  /* the command runs, `maintenance end` is pending, or a shutdown has begun */
        LOCK_DONE,     /* also if the effect is unknown, and under a different boot ID */
        LOCK_FAILED,   /* could not be done and stopped nothing; reported until the journal's phase changes */
};
enum lock_check {
        LOCK_CHECK_PENDING, /* not passed yet, or undeterminable (rule 3: unknown) */
        LOCK_CHECK_PASSED,
        LOCK_CHECK_FAILED, /* the process exits or responds incorrectly */
};

/* How long a step must stay healthy (rule 3). */
enum lock_settle {
        LOCK_SETTLE_FULL,  /* the settle time */
        LOCK_SETTLE_HALF,  /* half of it */
        LOCK_SETTLE_BRIEF, /* long enough for a second probe */
};
/* Returns that duration. settle_us is the operator's settle time, or 0 for the default. */
uint64_t lock_settle_us(enum lock_settle settle, uint64_t settle_us);

/* The state of the step in the journal, as reported by the code that performs it. */
struct lock_step_state {
        enum lock_effect effect;
        enum lock_check check;
        enum lock_settle settle;
        uint64_t settle_us;  /* the operator's settle time; 0: the default of rule 3 */
        bool drift;          /* rule 9: the step's files were changed or deleted externally */
        bool may_break_etcd; /* rule 7: it has acted, so it is to blame if not even the member list is
                                readable */
        const char *stopped; /* rule 13: a stopped unit that its rollback needs, or NULL; static */
};

struct lock_facts {
        uint64_t now_us;    /* CLOCK_BOOTTIME */
        uint64_t probed_us; /* the same clock, at the start of the probe that gathered these facts */
        int64_t wall_s;     /* for display only */
        uint64_t random;    /* new for each call, never 0 */
        char node[NODE_NAME_SIZE], boot[LOCK_BOOT];

        struct lock_master masters[LOCK_MASTERS]; /* all listed masters, including this one */
        size_t n_masters;
        bool lease; /* the VIP needs a majority of their agents */

        enum lock_read read;
        struct lock_record record;
        uint64_t revision; /* of the key's last modification, for compare-and-set */

        struct lock_due due;       /* planned again with each probe */
        bool paused;               /* automatic maintenance is paused: only commands begin */
        const char *stopped;       /* rule 13: a stopped unit that an automatic step needs, or NULL; static */
        bool clock_wrong;          /* rule 15: the majority contradicts this master's clock */
        bool applications_missing; /* rule 14: `due` has to wait for applications */
        bool healthy;              /* all components of this master are healthy, under this boot ID */
        bool standby;              /* in standby; also true if there is no VIP */
        bool address;              /* this master still holds the VIP */

        bool full;        /* the NOSPACE alarm is active in an etcd that triarch manages */
        bool no_disk;     /* a copy of this member's data would not fit on its disk */
        bool sending;     /* this member is sending a snapshot, which a defragmentation would block */
        bool ineffective; /* it was defragmented during the alarm, and a retry is not useful yet */
        bool force;       /* the operator declares that the unresponsive members are down */

        struct lock_step_state step;
        bool ended; /* the operator has run `maintenance end` since this step began */
};

enum lock_do {
        LOCK_WAIT,          /* until `until_us` or an event; `why` gives the reason */
        LOCK_PROBE,         /* probe again now */
        LOCK_WRITE_JOURNAL, /* write `journal` to disk and sync it */
        LOCK_PUT,           /* write `record` if the key is still at `revision` */
        LOCK_STANDBY_ON,    /* the facts then report the standby, and when the VIP has moved */
        LOCK_STANDBY_OFF,
        LOCK_ACT,          /* perform the step in the journal */
        LOCK_ROLL_BACK,    /* restore the old files and start the programs that use them */
        LOCK_FREE_SPACE,   /* compact, and defragment this member */
        LOCK_DISARM_ALARM, /* only NOSPACE */
};
enum lock_why {
        LOCK_WHY_NOTHING,      /* nothing is due */
        LOCK_WHY_UNRECOGNIZED, /* * a newer release wrote the journal or the record */
        LOCK_WHY_ETCD,         /* * the record cannot be read: etcd has no quorum */
        LOCK_WHY_LOCKED,       /* `whom` holds the lock */
        LOCK_WHY_DEAD,   /* * `whom` holds it for a step that stops etcd or the machine, and is silent */
        LOCK_WHY_STUCK,  /* * likewise, but `whom` is running and its etcd member is not in sync */
        LOCK_WHY_HALTED, /* * `whom` is halted after a failure and waits for the operator (rule 7) */
        LOCK_WHY_LOST,   /* * etcd was reverted, and `whom` is unreachable and may have a step in progress */
        LOCK_WHY_REVERTED,     /* etcd was reverted, and other masters may still republish what it lost */
        LOCK_WHY_BUSY,         /* `whom` reports a step in progress */
        LOCK_WHY_APISERVER,    /* * no other API server responds */
        LOCK_WHY_VOTERS,       /* * etcd would lose quorum without this master: `whom` is not in sync */
        LOCK_WHY_SLOW,         /* * the quorum would need the slow member on `whom` */
        LOCK_WHY_AGENTS,       /* * the VIP would lose its majority: the agent of `whom` is unreachable */
        LOCK_WHY_LEAVING,      /* the step needs `whom`, which may be shutting down */
        LOCK_WHY_COMMAND,      /* * only a command may start this step here (rule 5) */
        LOCK_WHY_PAUSED,       /* * automatic maintenance is paused */
        LOCK_WHY_FAILED,       /* * this change failed on `whom` */
        LOCK_WHY_DISK,         /* * not enough disk space for a defragmentation */
        LOCK_WHY_SNAPSHOT,     /* a defragmentation waits for a snapshot to finish */
        LOCK_WHY_FULL,         /* etcd is full, and `whom` frees space next */
        LOCK_WHY_FULL_SILENT,  /* * etcd is full, and the member on `whom` is not in sync */
        LOCK_WHY_FULL_DATA,    /* * etcd is full of live data */
        LOCK_WHY_STANDBY,      /* waiting for the VIP to move */
        LOCK_WHY_RUNNING,      /* * the command is running, or `maintenance end` is pending */
        LOCK_WHY_REBOOT,       /* * the machine has not rebooted */
        LOCK_WHY_VERIFYING,    /* waiting for the verification to pass */
        LOCK_WHY_UNVERIFIED,   /* * verification is long overdue, and the step cannot be rolled back */
        LOCK_WHY_DRIFT,        /* * the step's files were changed externally */
        LOCK_WHY_STOPPED,      /* the unit `whom` is stopped. The service stays, to notice its start */
        LOCK_WHY_CLOCK,        /* this master's clock is wrong. The service stays, too */
        LOCK_WHY_APPLICATIONS, /* an application of this master lacks a replica */
        LOCK_WHY_LATER,        /* the step was inconclusive and will be retried */
        LOCK_WHYS,             /* * marks reasons that need the operator: lock_why_needs_operator() */
};

struct lock_action {
        enum lock_do what;
        /* For LOCK_ACT, LOCK_ROLL_BACK, LOCK_FREE_SPACE and LOCK_DISARM_ALARM, a deadline: read the clock
         * immediately before acting, and report LOCK_ERROR if the deadline has passed. For LOCK_WAIT, the
         * latest time for the next probe. */
        uint64_t until_us;
        struct lock_journal journal; /* LOCK_WRITE_JOURNAL */
        struct lock_record record;   /* LOCK_PUT */
        uint64_t revision;           /* LOCK_PUT */
        enum lock_why why;           /* LOCK_WAIT */
        char whom[NODE_NAME_SIZE];   /* LOCK_WAIT; "" if no master is concerned */
};
enum lock_result {
        LOCK_OK,       /* done; always the result of LOCK_WAIT and LOCK_PROBE */
        LOCK_ERROR,    /* certainly not done: the disk is full, or the revision changed */
        LOCK_IN_DOUBT, /* may have been done, or may still happen: etcd did not respond */
};

struct lock_state {
        struct lock_journal journal;       /* as stored on disk */
        uint64_t phase_us;                 /* when this process first saw this phase; 0: no probe yet */
        uint64_t confirmed_us;             /* just before the last confirmed write of the record; 0: none */
        uint64_t need_us;                  /* the next probe must start after this time */
        uint64_t issued_us;                /* when the last action was issued */
        uint64_t steady_us, proof_us;      /* start of the run of passing probes (0: none); the last probe */
        uint64_t tried_us;                 /* when the old files were last restored */
        uint64_t seen;                     /* like the journal's, but also kept if the disk is full */
        uint64_t watch_revision, watch_us; /* the record's current revision, and when it was first seen */
        uint64_t tight_us, tight_probe_us; /* since when this member has lacked room; the last probe */
        uint64_t rescue_us;                /* since when it has tried to enter standby for rule 12 */
};

void lock_init(struct lock_state *s, const struct lock_journal *j);
/* Computes the next action and overwrites *ret. Cannot fail. */
void lock_next(struct lock_state *s, const struct lock_facts *f, struct lock_action *ret);
/* Reports the result of an action. now_us is the time at which the action finished. */
void lock_answer(struct lock_state *s, const struct lock_action *a, enum lock_result r, uint64_t now_us);

/* Returns true if the record, as last read, has the lock of the journal's step. */
bool lock_mine(const struct lock_state *s, const struct lock_facts *f);

bool lock_why_needs_operator(enum lock_why why);
/* Formats the reason for the operator, with the master's name and the remedy: "the same change failed on
 * master-2. Fix the cause on master-2, then retry with --again". Truncates the text to fit. */
void lock_why_text(const struct lock_action *a, char *out, size_t size);

/* Checks only rule 5. Returns LOCK_WHY_NOTHING, or the reason that blocks this step now. *whom is borrowed
 * from the facts; `whom` may be NULL. */
enum lock_why lock_budget(const struct lock_facts *f, const struct lock_due *due, const char **whom);

#endif
