/* The rules by which a master stops something of itself. The code cites them as "rule 5".
 *
 * A rule is changed only together with a simulation that supports the change: `tests/run sim`. turn_sim
 * runs one to five masters on virtual time through everything that can go wrong in years, and each order of
 * events for three masters and one change. turn_mutants leaves out each rule, by the table below: a claim
 * must then be violated.
 *
 * Claims:
 *
 *   S1  no voter of etcd is stopped unless the rest, in step now, is a majority of the whole list; no API
 *       server unless another answers now. Exceptions: one or two voters, and one master alone, by rule 5
 *   S2  no second master is touched while one is between "begun" and "proven or taken back", frozen and
 *       dead ones included. Exceptions: the take-over of rule 4, and rule 12
 *   S4  what was refuted on one master begins on no second one; what somebody else changed stays
 *   S6  no API server stops while its master has the virtual address; of three or more no machine that
 *       the address needs for its majority
 *   S7  no two members are defragmented at once, and none without room on its disk; the alarm NOSPACE ends
 *       only when all have room
 *   L3  when faults stop, everything is done or waits for a named act of a person; at most two stops per
 *       master, change and try
 *   L4  a full etcd takes writes again without a person, unless live data fills it or a member is down
 *
 * S3, L1 and L2 are about certificates: leaf_rules.h.
 *
 * Two things together can hide a step: etcd set back, and a master that does not know of that turn, because
 * it was off, or its disk was set back, too. When it takes a turn the others see no gap any more.
 *
 * Rules and their files, in agent/maintenance:
 *
 *   3, 7              lock_verify.c
 *   4                 lock_hold.c; lock_record.h: the record
 *   5                 lock_budget.c
 *   6, 9, 10, 11      lock.c; lock_journal.h: the journal
 *   12                lock_rescue.c
 *
 *  3. Proof is *proven*, *refuted* (it ends, or answers wrongly) or *unknown*. It counts when each look of
 *     two minutes had it: a process can answer, and die a minute later. What is not proven within 15
 *     minutes is unknown. That is taken back and tried later, three times in all; it condemns nothing.
 *     A change of the configuration may name another time than two minutes.
 *
 *  4. The turn is one key in etcd, changed by compare-and-set: node, boot id, step, what it may stop. It
 *     has no lease: a machine that reboots still has its turn. The node clears it after proof; for a
 *     reboot, when it is well under another boot id.
 *     - Before each stop the holder writes it again. To read it is not enough: who has counted ten silent
 *       minutes may take it over in the moment after.
 *     - After ten silent minutes another may take it over, but only for a step that stops neither etcd nor
 *       a machine; for those the holder must be well again, or a person clears it, or removes that master.
 *     - Each turn that is taken raises a number, and each master keeps the highest on its disk. A lower one
 *       says that etcd was set back, and perhaps a turn lost: nothing begins until each listed master is
 *       heard, none says that it is in the middle of a step, and ten minutes have passed, in which who
 *       refuted something tells it again. Who is in the middle of a step takes the turn again. A recovery
 *       resets the number on disk, because it leaves no other master to hear from.
 *     - A turn of this master that its journal does not know is cleared when the master is well.
 *
 *  5. The budget follows from what a step stops:
 *
 *       nothing                         at once, without the turn
 *       controller-manager, scheduler   it has the turn
 *       API server                      and another API server answers now. One master alone: by command, or
 *                                       in the last week before an end
 *       etcd, the machine               and another API server answers now, for this one stops, too; and the
 *                                       other voters, in step now, are a majority of the whole list. One or
 *                                       two voters: by command only
 *       the machine                     and the other agents, heard now, are a majority for the address
 *
 *     A defragmentation blocks the member, and counts as a stop of etcd. It needs room on the disk, too,
 *     and waits while the member sends a snapshot.
 *
 *  6. Look, take the turn, look again. Who wants to stop something asks the others itself, at that moment:
 *     a look counts for 15 seconds. Act only if the plan is still the same step, and no other master says
 *     that it is in the middle of one. What is not begun yet gives the turn back at the first doubt.
 *
 *  7. Taking back is proven, too. If that fails, the node stands by, keeps the turn, and tries only the old
 *     files; nothing else is stopped anywhere until a person has looked. So it is with what was refuted and
 *     cannot be taken back. What is down already needs neither turn nor budget to be taken back: it stops
 *     nothing, and an etcd that the step broke could give no turn.
 *
 *  8. Generations of the configuration, and which master is next: agent/generation/progress.h.
 *
 *  9. What somebody else changed meanwhile is neither overwritten nor put back: it is named.
 *
 * 10. Before its API server stops a master goes on standby, and waits until the address has gone. It ends
 *     what it began: a standby of before stays. One that a person asks for in the middle of a step ends
 *     with the step.
 *
 * 11. Each transition is on disk before it is acted on. A journal or a record of a later release is left
 *     alone.
 *
 * 12. Under the alarm NOSPACE no turn can be taken or cleared, and no step proven. Each step rests where it
 * is, and the sizes of the members' files give the order: only a defragmentation makes a file smaller.
 *     - Of the voters without room the first by name compacts and defragments, while all voters are in step
 * and answer a read. A person may say that the silent ones are down.
 *     - Before that it has seen itself without room for longer than a look counts. Whatever another master
 *       decided without knowing so has then begun, and shows, or never begins.
 *     - It stands by if it can. It needs no API server, and no command with one or two voters: the cluster
 *       takes no writes anyway. So it does not wait for a person's maintenance either.
 *     - If that has made no room, live data fills the quota: a person is told, and the others stay untouched.
 *     - Who sees that all voters have room ends the alarm. No other alarm is ever ended. */
#ifndef AGENT_MAINTENANCE_LOCK_RULES_H
#define AGENT_MAINTENANCE_LOCK_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* In the product LOCK_RULE(NAME) is the constant true. With LOCK_SWITCHES it asks the test's mask; only
 * tests are built so.
 *
 * name, rule, what happens without it */
#define LOCK_RULES(X)                                                                                        \
        X(STEADY, 3, "the first proof counts")                                                               \
        X(UNKNOWN, 3, "unknown condemns as refuted does")                                                    \
        X(TRIES, 3, "what came to nothing is tried for ever")                                                \
        X(TURN, 4, "a step begins whoever has the turn")                                                     \
        X(CONFIRM, 4, "the turn is only read before a stop")                                                 \
        X(SILENCE, 4, "a turn is taken over without ten silent minutes")                                     \
        X(TAKE_OVER, 4, "no turn is ever taken over")                                                        \
        X(MACHINE, 4, "the turn of a silent machine is taken over, too")                                     \
        X(REBOOT, 4, "a reboot is proven under the old boot id")                                             \
        X(SET_BACK, 4, "nobody notices that etcd was set back")                                              \
        X(RETAKE, 4, "a turn that was lost in the middle of a step is not taken again")                      \
        X(ORPHAN, 4, "a turn that the journal does not know is kept")                                        \
        X(APISERVER, 5, "no other API server need answer")                                                   \
        X(VOTERS, 5, "the other voters need be no majority")                                                 \
        X(AGENTS, 5, "the other agents need be no majority")                                                 \
        X(COMMAND, 5, "one or two voters need no command")                                                   \
        X(AGAIN, 6, "nobody looks again after taking the turn")                                              \
        X(FRESH, 6, "a look counts for ever")                                                                \
        X(PLAN, 6, "what is no longer due is done")                                                          \
        X(BUSY, 6, "a master in the middle of a step is not asked")                                          \
        X(BACK_PROVEN, 7, "what was taken back needs no proof")                                              \
        X(HELD, 7, "a failure clears the turn")                                                              \
        X(DOWN, 7, "what is down is taken back only with the turn")                                          \
        X(REFUTED, 7, "nobody else is told what was refuted")                                                \
        X(FOREIGN, 9, "taking back overwrites what somebody else changed")                                   \
        X(STANDBY, 10, "no standby before an API server stops")                                              \
        X(ADDRESS, 10, "nobody waits until the address has gone")                                            \
        X(OWN_STANDBY, 10, "a standby of before is ended, too")                                              \
        X(JOURNAL, 11, "a step is begun before the journal says so")                                         \
        X(STRANGE, 11, "a journal of a later release is overwritten")                                        \
        X(DISK, 5, "a member is defragmented on a full disk")                                                \
        X(RESCUE, 12, "a full etcd waits for the turn")                                                      \
        X(ORDER, 12, "each member without room begins at once")                                              \
        X(ALL, 12, "silent members are passed over")                                                         \
        X(SETTLE, 12, "who is first begins at the first look")                                               \
        X(IN_VAIN, 12, "live data is defragmented again and again")

#define LOCK_RULE_NAME(name, rule, without) LOCK_RULE_##name,
enum lock_rule { LOCK_RULES(LOCK_RULE_NAME) LOCK_N_RULES };

#ifdef LOCK_SWITCHES
extern uint64_t lock_rules_off; /* bit: enum lock_rule; the test's */
#define LOCK_RULE(name) (!(lock_rules_off >> LOCK_RULE_##name & 1))
#else
#define LOCK_RULE(name) true
#endif

#endif
