/* Masters on virtual time that run the turn (agent/lifecycle/maintenance/lock.h), and all that goes wrong
 * around them. The world knows the truth; masters know what they look at. One step of a master is either
 * "look and decide" or "do what was decided": whatever else happens comes in between. */
#ifndef SIM_TURN_WORLD_H
#define SIM_TURN_WORLD_H

#include "agent/lifecycle/maintenance/lock.h"
#include <stdio.h>

enum { TS_NODES = 6, TS_CHANGES = 6, TS_PAST = 8 };
#define TS_S(s)  ((s) * UINT64_C(1000000))
#define TS_NEVER UINT64_MAX

#define TS_CLAIMS(X)                                                                                         \
        X(S1, "the rest serves when something stops")                                                        \
        X(S2, "one master at a time")                                                                        \
        X(S4, "refuted changes begin nowhere else; what others did stays")                                   \
        X(S6, "no API server stops under the virtual address, which keeps its majority")                     \
        X(S7, "one member is defragmented at a time; the alarm ends when all have room")                     \
        X(S8, "a late crash in a rollout costs neither the quorum nor the last API server")                  \
        X(L1, "renewal goes on with one master dead for ever, and files without etcd")                       \
        X(L2, "all off for 400 days, then on: it serves without a person")                                   \
        X(L3, "all is done, or waits for a named act; two stops at most")                                    \
        X(L4, "a full etcd heals without a person")
enum ts_claim {
#define X(name, text) TS_##name,
        TS_CLAIMS(X)
#undef X
                TS_N_CLAIMS
};

/* What a change does to who runs by it. */
enum ts_truth {
        TS_GOOD,
        TS_CRASHES,    /* ends at once */
        TS_DIES_LATER, /* answers, and ends a minute later */
        TS_HANGS,      /* never answers: nobody can tell why */
};
struct ts_change { /* what is to be done on all masters */
        struct lock_due due;
        enum ts_truth truth;
        bool on, withdrawn;    /* it came up; a person took it back */
        uint64_t withdrawn_us; /* then */
};
struct ts_part { /* of a change, on one master */
        bool wanted, applied, again;
        bool foreign;       /* somebody moved or edited the files meanwhile */
        bool acted;         /* by the turn, ever */
        bool failed;        /* the runtime did not do it */
        bool showed;        /* that it does harm */
        uint64_t ending_us; /* a command runs until then */
        unsigned stops;     /* since the faults stopped */
        enum lock_settle settle;
        bool spared;       /* the change does no harm on this master */
        uint64_t lives_us; /* TS_DIES_LATER: how long the component is healthy; 0: a minute */
};

struct ts_node {
        struct lock_state lock_state;
        struct lock_journal disk, old_disk;              /* old: an image of before */
        struct lock_action action, wait;                 /* wait: the last that was one */
        bool decided;                                    /* `action` is to be done next */
        uint64_t at_us;                                  /* of its next step; TS_NEVER: off */
        uint64_t boot_us;                                /* its clock began then */
        unsigned boot;                                   /* boot id */
        bool off;                                        /* boots at at_us */
        bool gone;                                       /* dead for ever, as long as nobody repairs it */
        uint64_t on_us;                                  /* off until then */
        uint64_t reboot_us;                              /* goes down then */
        uint64_t api_us, etcd_us, control_us;            /* answer from then on */
        uint64_t api_end_us;                             /* and the API server until then */
        uint64_t etcd_end_us;                            /* the etcd member until then; 0: it keeps running */
        uint64_t fault_api_us, fault_etcd_us;            /* when a fault, not a step, last ended them */
        uint64_t unheard_us, full_us, stale_us, slow_us; /* troubles until then */
        bool back_fails, disk_back;                      /* disk_back: once it was set back */
        bool standby, standby_person;
        uint64_t leaves_us;            /* on standby, the address is gone then */
        bool ended;                    /* `maintenance end` */
        bool unrecognized;             /* an old program, which does not know the journal */
        uint64_t tight_us, no_disk_us; /* its member, and the disk of that, lack room from then on; 0: no */
        uint64_t blocked_us;           /* its last defragmentation lasts until then */
        struct ts_part parts[TS_CHANGES];
        /* the oracle's */
        unsigned saw;          /* bit: a master whose turn this one has read of */
        bool open, taken_over; /* between begun and proven or taken back; rule 4's exception */
        struct {               /* a write that arrives late */
                struct lock_record record;
                uint64_t revision, at_us;
        } late;
};

#define TS_COUNTERS(X)                                                                                       \
        X(decisions, "decisions")                                                                            \
        X(stops, "steps that stopped something")                                                             \
        X(backs, "taken back")                                                                               \
        X(reboots, "reboots by command")                                                                     \
        X(taken_over, "turns taken over")                                                                    \
        X(held, "masters that stood by after a failure")                                                     \
        X(failures, "changes refuted")                                                                       \
        X(kills, "processes killed")                                                                         \
        X(power, "power cuts")                                                                               \
        X(frozen, "processes frozen, and going on")                                                          \
        X(dead, "masters dead until a person came")                                                          \
        X(full, "full disks")                                                                                \
        X(unsure, "writes done but not confirmed, or later")                                                 \
        X(stale, "stale reads")                                                                              \
        X(no_quorum, "hours without a quorum")                                                               \
        X(etcd_back, "etcd set back to a snapshot")                                                          \
        X(disk_back, "disks set back to an old image")                                                       \
        X(api_faults, "API servers and members that ended by themselves")                                    \
        X(slow, "proof that came late")                                                                      \
        X(foreign, "files changed by somebody else in a step")                                               \
        X(by_hand, "restarts by somebody else")                                                              \
        X(undone, "changes that a person took back")                                                         \
        X(aimed, "faults between the last look and the stop")                                                \
        X(members, "masters added or removed")                                                               \
        X(old_program, "old programs that found a new journal")                                              \
        X(defragmented, "members defragmented")                                                              \
        X(nospace, "alarms NOSPACE")                                                                         \
        X(forced, "of them ended by force")                                                                  \
        X(paused, "pauses")                                                                                  \
        X(person, "acts of a person")                                                                        \
        X(rollouts, "rollouts of a change that crashes later")                                               \
        X(late, "failures that were reported after the lock was released")                                   \
        X(lonely, "histories with one master dead for ever, or without etcd")                                \
        X(asleep, "histories with all masters off for 400 days")

struct ts_counters {
#define X(name, text) uint64_t name;
        TS_COUNTERS(X)
#undef X
};

struct ts_world {
        uint64_t now_us, random;
        unsigned n;            /* nodes that exist */
        bool listed[TS_NODES]; /* masters of the cluster */
        bool external;         /* etcd runs elsewhere */
        struct ts_node nodes[TS_NODES];
        struct ts_change changes[TS_CHANGES];
        unsigned n_changes;

        struct lock_record record, past[TS_PAST]; /* past: what a snapshot may have */
        uint64_t revision, written_us, outage_us; /* last write by its holder; no quorum until then */
        bool set_back;                            /* in this history */
        int address;                              /* whose it is; -1: nobody's */
        bool exact;                 /* nothing is random, and what is not waited for takes no time */
        bool paused, quiet, unsure; /* quiet: the faults have stopped */
        uint64_t kinds;             /* of faults in this history */

        uint64_t alarm_us; /* NOSPACE since then; 0: not */
        bool live, force;  /* live data fills etcd; a person has said --force */

        unsigned violations[TS_N_CLAIMS];
        struct ts_counters count;
        FILE *story;
};

/* turn_world.c: what is true now. */
const char *ts_name(unsigned n);
uint64_t ts_random(struct ts_world *w, uint64_t below);
void ts_init(struct ts_world *w, unsigned masters, uint64_t seed);
void ts_tell(struct ts_world *w, unsigned node, const char *format, ...)
        __attribute__((format(printf, 3, 4)));
bool ts_on(const struct ts_world *w, unsigned n);
bool ts_answers(const struct ts_world *w, unsigned n);
bool ts_member_runs(const struct ts_world *w, unsigned n); /* with or without a quorum */
bool ts_in_step(const struct ts_world *w, unsigned n);
bool ts_well(const struct ts_world *w, unsigned n);
bool ts_serves(const struct ts_world *w, unsigned n, enum lock_step step); /* what the step stopped */
bool ts_quorum(const struct ts_world *w);
/* As in the product, a master reaches a stacked etcd only through its own member. */
bool ts_reaches_etcd(const struct ts_world *w, unsigned n);
unsigned ts_voters(const struct ts_world *w);
int ts_address(struct ts_world *w); /* moves it where it has to go */
const struct ts_change *ts_change_of(const struct ts_world *w, const struct lock_due *due); /* NULL: none */
struct ts_part *ts_part_of(struct ts_world *w, unsigned n, const struct lock_due *due);     /* NULL: none */
void ts_boot(struct ts_world *w, unsigned n); /* comes up now, with what is on its disk */
/* Off for so long; a write that was under way is on disk, or not. fault: no step did it. */
void ts_off(struct ts_world *w, unsigned n, uint64_t for_us, bool fault);
/* What runs by the files of this step starts anew. */
void ts_start(struct ts_world *w, unsigned n, enum lock_step step);
void ts_restart(struct ts_world *w, unsigned n); /* the process alone */

/* turn_look.c */
void ts_look(struct ts_world *w, unsigned n, uint64_t took_us, struct lock_facts *ret);

/* turn_perform.c: do what node n decided, and answer. */
void ts_perform(struct ts_world *w, unsigned n);
void ts_put_late(struct ts_world *w, unsigned n);
void ts_written(struct ts_world *w,
                unsigned n); /* the journal that n was writing when it ended is on disk, if it was */

/* turn_space.c */
void ts_fill_etcd(struct ts_world *w, unsigned n);
void ts_fill_aimed(struct ts_world *w, unsigned n); /* n is about to make room, and is slow */
void ts_fill_etcd_disk(struct ts_world *w, unsigned n);
void ts_look_space(const struct ts_world *w, unsigned n, struct lock_facts *f);
void ts_defragment(struct ts_world *w, unsigned n);
enum lock_result ts_make_room(struct ts_world *w, unsigned n);
enum lock_result ts_end_alarm(struct ts_world *w, unsigned n);

/* turn_oracle.c */
void ts_violated(struct ts_world *w, enum ts_claim claim, unsigned n, const char *what);
/* Before the step of the change `c` stops something on n; back: it is taken back. */
void ts_judge_stop(struct ts_world *w, unsigned n, const struct lock_due *due, bool back);
void ts_judge_put(struct ts_world *w, unsigned n, const struct lock_record *next);
void ts_judge_keep(struct ts_world *w, unsigned n, const struct lock_journal *next);

/* turn_fate.c: faults, the changes that come up, and the person who comes in the end. */
void ts_fate(struct ts_world *w);
/* Just when it matters: a step is taken back that has just got the turn, or the other API servers end between
 * the last look and the stop. */
void ts_fate_aimed(struct ts_world *w, unsigned n);
void ts_die(struct ts_world *w, unsigned n); /* for ever, as long as nobody repairs it */
void ts_calm(struct ts_world *w);            /* no fault goes on, but who is dead stays so */
bool ts_person(struct ts_world *w); /* does what the masters wait for; false: nobody waits for a person */

/* turn_history.c */
void ts_step(struct ts_world *w, unsigned n);       /* node n, whose time has come */
void ts_run(struct ts_world *w, uint64_t until_us); /* all events until then, in their order */
void ts_history(struct ts_world *w, uint64_t seed, FILE *story);
bool ts_done(const struct ts_world *w); /* on each master that is on */

/* turn_rollout.c */
void ts_rollout(struct ts_world *w);

/* turn_orders.c: three masters and one change, in each order of their steps and with `faults` faults at each
 * place. The first violation is told on stdout. */
struct ts_orders {
        uint64_t states, ends; /* ends: ways to a state in which the change is in force on all three */
        bool cut;              /* not all states were seen */
        unsigned violations[TS_N_CLAIMS];
};
void ts_orders(enum lock_step step, enum ts_truth truth, unsigned faults, struct ts_orders *ret);

#endif
