/* The turn: when this master may stop something, and what comes next (rules 4 to 7, and 10 to 12 of
 * agent/maintenance/lock_rules.h). A value: no clock, socket, file, log or heap.
 *
 * The caller goes round: it looks, asks lock_next() for the one action that comes next, does it, says with
 * lock_answer() how it went, and looks again. Everything that must outlive the process is in the journal.
 * Whoever is killed starts with lock_init() and the journal on disk.
 *
 *      lock_init(&t, &journal);
 *      for (;;) {
 *              look(&facts);
 *              lock_next(&t, &facts, &action);
 *              lock_answer(&t, &action, perform(&action), now());
 *      }
 *
 * What the caller owes:
 * - one process at a time, by a lock beside the journal
 * - a look within 15 seconds: all masters are asked at once, each with a short timeout
 * - a pause of some seconds after what did not go
 * - the journal for ever, also when nothing is due: it knows the record's number */
#ifndef AGENT_MAINTENANCE_LOCK_H
#define AGENT_MAINTENANCE_LOCK_H

#include "agent/maintenance/lock_journal.h"

enum { LOCK_MASTERS = 16 };

/* One of the masters that are listed in etcd, as asked just now. Who does not answer has every bool false but
 * `self` and `voter`. */
struct lock_master {
        char name[NODE_NAME_SIZE];
        bool self;
        bool witness; /* it has no API server, and never the address */
        bool voter;   /* votes in etcd, by the list as committed; none does beside an external etcd */
        bool in_sync; /* its member answers, has a leader, and is not behind */
        bool room;    /* and its file is well below its quota */
        bool answers; /* its API server is ready, asked at its own address */
        bool heard;   /* its agent speaks */
        bool busy;    /* and says that a step is under way there: lock_busy() of its journal */
};

enum lock_read {
        LOCK_RECORD_UNREAD, /* no quorum, or no answer */
        LOCK_RECORD_READ,   /* linearizable; a key that does not exist is a record of zeros at revision 0 */
        LOCK_RECORD_NEWER,  /* -EPROTO: of a later release */
};
/* What became of the step in the journal. While it is taken back (TAKING_BACK, HELD) both speak of the old.
 */
enum lock_effect {
        LOCK_NOT_DONE, /* certainly not yet, so it may be done (again). Of a command: it was never started */
        LOCK_RUNNING,  /* the command runs, `maintenance end` was not said, or the machine is going down */
        LOCK_DONE,     /* also where nobody knows, and under another boot id */
        LOCK_FAILED,   /* could not be done, and stopped nothing. Told until the journal's phase changes */
};
enum lock_check {
        LOCK_CHECK_PENDING, /* not yet, or nobody can tell (rule 3: unknown) */
        LOCK_CHECK_PASSED,
        LOCK_CHECK_FAILED, /* it ends, or answers wrongly */
};

struct lock_facts {
        uint64_t now_us;    /* CLOCK_BOOTTIME */
        uint64_t looked_us; /* the same clock, when the look began that told what follows */
        int64_t wall_s;     /* for people */
        uint64_t random;    /* fresh with each call, not 0 */
        char node[NODE_NAME_SIZE], boot[LOCK_BOOT];

        struct lock_master masters[LOCK_MASTERS]; /* all that are listed, this one included */
        size_t n_masters;
        bool lease; /* the address needs a majority of their agents */

        enum lock_read read;
        struct lock_record record;
        uint64_t revision; /* of the key's last change, for compare-and-set */

        struct lock_due due; /* planned anew with each look */
        bool paused;         /* a person paused upkeep: only commands begin */
        bool well;           /* all that a master has runs here, under this boot id */
        bool standby;        /* on standby; true also where there is no virtual address */
        bool address;        /* this master still has the address */

        bool full;    /* the alarm NOSPACE, of an etcd that is ours */
        bool no_disk; /* a copy of this member's data would not fit on its disk */
        bool sending; /* this member is sending a snapshot: a defragmentation would block it until the end */
        bool ineffective; /* it was defragmented under the alarm, and another try is not worth it yet */
        bool force;       /* a person says that the silent members are down */

        enum lock_effect effect;
        enum lock_check proof;
        uint64_t settle_us; /* how long proof must hold, where a person has said so; 0: as rule 3 has it */
        bool foreign;       /* rule 9: somebody else changed the step's files since, or took them away */
        bool ended; /* since this step began a person has looked, and says that it is over: `maintenance end`
                     */
};

enum lock_do {
        LOCK_WAIT,          /* until `until_us`, or until something is heard; `why` says for what */
        LOCK_PROBE,         /* look again now */
        LOCK_WRITE_JOURNAL, /* put `journal` on disk, synced */
        LOCK_PUT,           /* write `record` if the key's last change is still `revision` */
        LOCK_STANDBY_ON,    /* and tell when it is so, and when the address has gone */
        LOCK_STANDBY_OFF,
        LOCK_ACT,          /* do the step of the journal */
        LOCK_ROLL_BACK,    /* put the old files back and start what runs by them */
        LOCK_FREE_SPACE,   /* compact, and defragment this member */
        LOCK_DISARM_ALARM, /* NOSPACE, and no other */
};
enum lock_why {
        LOCK_WHY_NOTHING,      /* nothing is due */
        LOCK_WHY_UNRECOGNIZED, /* * a later release wrote the journal or the record */
        LOCK_WHY_ETCD,         /* * the record cannot be read: etcd has no quorum */
        LOCK_WHY_TURN,         /* `whom` has the turn */
        LOCK_WHY_DEAD,         /* * `whom` has it for a step that stops etcd or the machine, and is silent */
        LOCK_WHY_HALTED,       /* * `whom` stands by after a failure until a person has looked (rule 7) */
        LOCK_WHY_LOST, /* * etcd was set back, and `whom` is not heard: it may be in the middle of a step */
        LOCK_WHY_SET_BACK,    /* etcd was set back, and others may still tell what it has lost */
        LOCK_WHY_BUSY,        /* `whom` says that it is in the middle of a step */
        LOCK_WHY_APISERVER,   /* * no other API server answers */
        LOCK_WHY_VOTERS,      /* * without this one etcd would have no majority: `whom` is not in step */
        LOCK_WHY_AGENTS,      /* * nor would the address: the agent of `whom` is not heard */
        LOCK_WHY_COMMAND,     /* * only a command may do this here (rule 5) */
        LOCK_WHY_PAUSED,      /* * */
        LOCK_WHY_FAILED,      /* * `whom` refuted this change */
        LOCK_WHY_DISK,        /* * no room for a defragmentation */
        LOCK_WHY_SNAPSHOT,    /* a defragmentation waits for the end of a snapshot */
        LOCK_WHY_FULL,        /* etcd is full, and `whom` makes room next */
        LOCK_WHY_FULL_SILENT, /* * etcd is full, and the member of `whom` is not in step */
        LOCK_WHY_FULL_DATA,   /* * etcd is full of live data */
        LOCK_WHY_STANDBY,     /* for the address to go */
        LOCK_WHY_RUNNING,     /* * the command runs, or `maintenance end` was not said yet */
        LOCK_WHY_REBOOT,      /* * the machine has not booted anew */
        LOCK_WHY_VERIFYING,   /* for proof that all is well */
        LOCK_WHY_UNVERIFIED,  /* * proof is long overdue, and the step cannot be taken back */
        LOCK_WHY_DRIFT,       /* * somebody else changed the step's files */
        LOCK_WHY_LATER,       /* came to nothing, and is tried again */
        LOCK_WHYS,            /* * waits for a person's act: lock_why_needs_operator() */
};

struct lock_action {
        enum lock_do what;
        /* ACT, TAKE_BACK, MAKE_ROOM, END_ALARM: read the clock once more, last of all, and act only before
         * this moment; later say LOCK_ERROR. WAIT: look again then at the latest. */
        uint64_t until_us;
        struct lock_journal journal; /* KEEP */
        struct lock_record record;   /* PUT */
        uint64_t revision;           /* PUT */
        enum lock_why why;           /* WAIT */
        char whom[NODE_NAME_SIZE];   /* WAIT; "": nobody */
};
enum lock_result {
        LOCK_OK,       /* done; WAIT and LOOK always */
        LOCK_ERROR,    /* certainly not done: disk full, another revision */
        LOCK_IN_DOUBT, /* may have been done, or may still be: etcd did not answer */
};

struct lock_state {
        struct lock_journal journal;  /* as it is on disk */
        uint64_t phase_us;            /* since when this process sees this phase; 0: not looked yet */
        uint64_t confirmed_us;        /* before the last write of the record that certainly went; 0: none */
        uint64_t need_us;             /* a look must have begun after this moment */
        uint64_t issued_us;           /* when the last action was asked for */
        uint64_t steady_us, proof_us; /* since when each look found proof, 0: the last did not; that look */
        uint64_t tried_us;            /* last time that the old files were put back */
        uint64_t seen;                /* as the journal's, where the disk was full */
        uint64_t watch_revision, watch_us; /* the record of another as it was first seen, and when */
        uint64_t tight_us, tight_look_us;  /* since when each look found this member full; the last look */
        uint64_t rescue_us;                /* since when it tries to stand by for that */
};

void lock_init(struct lock_state *t, const struct lock_journal *j);
/* Overwrites *ret. Cannot fail. */
void lock_next(struct lock_state *t, const struct lock_facts *f, struct lock_action *ret);
/* How the action went; now_us when it was over. */
void lock_answer(struct lock_state *t, const struct lock_action *a, enum lock_result r, uint64_t now_us);

bool lock_why_needs_operator(enum lock_why why);
/* The reason for people, naming whom, and what a person does about it: "the same change failed on master-2:
 * look at master-2, then begin it with --again". Cuts to fit. */
void lock_why_text(const struct lock_action *a, char *out, size_t size);

/* Rule 5 alone: LOCK_WHY_NOTHING, or what stands against this step now, with *whom (may be NULL) borrowed
 * from the facts. */
enum lock_why lock_budget(const struct lock_facts *f, const struct lock_due *due, const char **whom);

#endif
