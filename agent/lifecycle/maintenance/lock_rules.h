/* The rules of the maintenance lock, which decide when a master may stop one of its own components. The
 * code cites them as "rule 5".
 *
 * Change a rule only together with a simulation that supports the change: `tests/run sim`. turn_sim runs
 * one to five masters in virtual time through years of every kind of fault, and through every order of
 * events for three masters and one change. turn_mutants disables each rule in the table below, and expects
 * that a claim is then violated.
 *
 * Claims:
 *
 *   S1  No etcd voter is stopped unless the other voters that are in sync now form a majority of the full
 *       member list. No API server is stopped unless another one responds now. Exceptions: one or two
 *       voters, and a single master, as rule 5 describes.
 *   S2  No second master is touched while one master is between "begun" and "verified or rolled back",
 *       even if that master is frozen or dead. Exceptions: the takeover in rule 4, and rule 12.
 *   S4  A change that failed on one master does not begin on a second one. External changes (drift) are
 *       preserved.
 *   S6  No API server stops while its master holds the VIP. With three or more machines, no machine stops
 *       if the VIP needs it for its majority.
 *   S7  No two members are defragmented at the same time, and no member without enough free disk space.
 *       The NOSPACE alarm is disarmed only when all members have room below their quota.
 *   S8  A change that makes a component crash within a minute of becoming healthy, on any masters, costs
 *       neither etcd's quorum nor the last API server. A crash on the canary within the settle time keeps
 *       the change from all other masters.
 *   L3  Once faults stop, all work completes or waits for a named operator action. There are at most two
 *       stops per master, change and attempt.
 *   L4  A full etcd accepts writes again without an operator, unless live data fills it or a member is
 *       down.
 *
 * S3, L1 and L2 concern certificates: see agent/lifecycle/certs/leaf_rules.h.
 *
 * Known limit: a step can go unnoticed if two things coincide. etcd was reverted to an older state, and a
 * master does not know about that step's lock, because it was powered off or its disk was reverted too.
 * Once that master acquires the lock, the others no longer see a gap in the lock numbers.
 *
 * The rules and their files in agent/lifecycle/maintenance:
 *
 *   3, 7, 13          lock_verify.c
 *   4                 lock_hold.c; the record is in lock_record.h
 *   5                 lock_budget.c
 *   6, 9, 10, 11      lock.c; the journal is in lock_journal.h
 *   12                lock_rescue.c
 *
 *  3. The result of a verification is *verified*, *failed* (the process exits or responds incorrectly) or
 *     *unknown*. A step is verified only when every probe has passed for the settle time of two minutes,
 *     because a process can respond and then crash a minute later. If a step is not verified within 15
 *     minutes, the result is unknown. Such a step is rolled back and retried later, with three attempts in
 *     total; it does not mark the change as failed. A rollout may specify another settle time, and gives
 *     the whole of it only to its first master, the canary (agent/lifecycle/rollout/apply/pace.h).
 *     - On the other masters, a changed etcd or agent holds the lock for half of the settle time. Otherwise
 *       it could crash while the next member is down, and the majority would be lost.
 *     - Any other step holds the lock for two seconds of passing probes. The rollout then observes the
 *       component without the lock, until half of the settle time has passed.
 *
 *  4. The lock is one key in etcd, changed by compare-and-set. It records the node, the boot ID, the step,
 *     and what the step may stop. It has no lease, so a machine that reboots still holds the lock. The
 *     node releases the lock after verification; for a reboot, when it is healthy under a different boot
 *     ID.
 *     - The holder writes the record again before each stop. Reading it is not enough, because a master
 *       that has counted ten minutes of silence may take the lock over a moment later.
 *     - After ten minutes of silence another master may take the lock over, but only from a step that
 *       stops neither etcd nor a machine. For those steps, the holder must become healthy again, or the
 *       operator must release the lock or remove that master.
 *     - Each acquisition increments a number, and each master stores the highest number it has seen on its
 *       disk. A lower number shows that etcd was reverted, and that a lock may have been lost. Then no
 *       step begins until every listed master is reachable, none reports a step in progress, and ten
 *       minutes have passed, during which masters publish their failed changes again. A master with a step
 *       in progress reacquires the lock. A recovery resets the number on disk, because it leaves no other
 *       master to wait for.
 *     - If the lock names this master but its journal does not know that lock, the master releases it once
 *       it is healthy.
 *
 *  5. The disruption budget depends on what a step stops:
 *
 *       nothing                         The step runs immediately, without the lock.
 *       controller-manager, scheduler   The master holds the lock.
 *       API server                      In addition, another API server responds now. On a single
 *                                       master: by command, or in the last week before an expiry.
 *       etcd, the machine               In addition, another API server responds now, because the local
 *                                       one stops too; and the other voters that are in sync now form a
 *                                       majority of the full member list. With one or two voters: by
 *                                       command only.
 *       the machine                     In addition, the other agents that are reachable now form a
 *                                       majority for the VIP.
 *
 *     A master that shuts down counts as down, although its member and API server run until its pods have
 *     stopped. So does one whose agent has been unreachable for less than the longest shutdown.
 *
 *     A voter that is too slow for writes, and much slower than the one that stops, does not count (delay.h).
 *     tests/unit/maintenance checks that; the simulation does not.
 *
 *     A defragmentation blocks the member, so it counts as a stop of etcd. It also needs free disk space,
 *     and it waits while the member sends a snapshot.
 *
 *  6. Probe, acquire the lock, then probe again. A master that wants to stop something queries the others
 *     itself, at that moment: a probe is valid for 15 seconds. It acts only if the planned step is still
 *     the same and no other master reports a step in progress. If the step has not begun yet, the master
 *     releases the lock at the first doubt.
 *
 *  7. A rollback is verified too. If that verification fails, the node halts: it stays in standby, keeps
 *     the lock, and retries only the old files. Nothing else is stopped on any master until the operator
 *     has investigated. The same applies to a step that failed and cannot be rolled back. Rolling back a
 *     component that is already down needs neither the lock nor the budget: it stops nothing, and an etcd
 *     that the step broke could not grant the lock.
 *
 *  8. Configuration generations, and which master is next: see agent/state/generation/progress.h.
 *
 *  9. Drift, meaning an external change made in the meantime, is neither overwritten nor rolled back. It
 *     is reported.
 *
 * 10. Before its API server stops, a master enters standby and waits until the VIP has moved away. It ends
 *     only a standby that it began, so an earlier standby remains. So does one that the operator or
 *     `adopt --finish` requests during the step.
 *
 * 11. Each transition is written to disk before it is acted on. A journal or record from a newer release
 *     is left untouched.
 *
 * 12. During a NOSPACE alarm the lock can be neither acquired nor released, and no step can be verified.
 *     Every step pauses where it is, and the sizes of the members' database files determine the order,
 *     because only a defragmentation shrinks a file.
 *     - Among the voters without room, the first by name compacts and defragments, provided that all
 *       voters are in sync and respond to a read. The operator may declare that the unresponsive voters
 *       are down.
 *     - Before that, the master must have seen itself without room for longer than a probe is valid. By
 *       then, anything that another master decided without this knowledge has either begun and is visible,
 *       or will never begin.
 *     - The master enters standby if it can. It needs no other API server, and no command with one or two
 *       voters, because the cluster accepts no writes anyway. For the same reason it does not wait for an
 *       operator's maintenance.
 *     - If that frees no room, live data fills the quota. The operator is notified, and the other members
 *       are left untouched.
 *     - Any master that sees that all voters have room disarms the alarm. No other alarm is ever disarmed.
 *
 * 13. A unit that someone has stopped stays stopped. While the kubelet is stopped, no automatic step begins,
 *     because nothing would start a component again. A step that has begun is neither failed nor rolled
 *     back while its unit is stopped. tests/unit/maintenance checks this rule; the simulation does not.
 *
 * 14. Work that takes a master's applications away waits until their other replicas are back
 *     (agent/lifecycle/drain/sequence.h). It waits without the lock, so other steps are not delayed. A drain
 *     needs the lock, and the budget for the machine. tests/net/test_drain.sh checks this rule; the
 *     simulation does not.
 *
 * 15. If a majority contradicts this master's clock, an automatic restart waits until it is also due by the
 *     majority's clock. tests/unit/maintenance checks this rule. */
#ifndef AGENT_MAINTENANCE_LOCK_RULES_H
#define AGENT_MAINTENANCE_LOCK_RULES_H

#include <stdint.h>

/* In the product, LOCK_RULE(NAME) is the constant true. With LOCK_SWITCHES, which only tests define, it
 * checks the test's mask.
 *
 * Columns: name, rule number, and what happens without the rule. */
#define LOCK_RULES(X)                                                                                        \
        X(STEADY, 3, "the first successful probe verifies a step")                                           \
        X(CANARY, 3, "the first master waits no longer than the others")                                     \
        X(QUORUM, 3, "a changed etcd member releases the lock as soon as it is in sync")                     \
        X(UNKNOWN, 3, "an unknown result counts as a failure")                                               \
        X(TRIES, 3, "an inconclusive step is retried forever")                                               \
        X(TURN, 4, "a step begins regardless of who holds the lock")                                         \
        X(CONFIRM, 4, "the lock is only read before a stop")                                                 \
        X(SILENCE, 4, "the lock is taken over without ten minutes of silence")                               \
        X(TAKE_OVER, 4, "the lock is never taken over")                                                      \
        X(MACHINE, 4, "the lock is also taken over from a silent machine")                                   \
        X(REBOOT, 4, "a reboot is verified under the old boot ID")                                           \
        X(SET_BACK, 4, "no master notices that etcd was reverted")                                           \
        X(RETAKE, 4, "a lock that was lost during a step is not reacquired")                                 \
        X(ORPHAN, 4, "a lock that the journal does not know is kept")                                        \
        X(APISERVER, 5, "no other API server has to respond")                                                \
        X(VOTERS, 5, "the other voters do not have to form a majority")                                      \
        X(AGENTS, 5, "the other agents do not have to form a majority")                                      \
        X(COMMAND, 5, "one or two voters need no command")                                                   \
        X(AGAIN, 6, "there is no second probe after acquiring the lock")                                     \
        X(FRESH, 6, "a probe stays valid forever")                                                           \
        X(PLAN, 6, "a step runs although it is no longer due")                                               \
        X(BUSY, 6, "steps in progress on other masters are ignored")                                         \
        X(BACK_PROVEN, 7, "a rollback is not verified")                                                      \
        X(HELD, 7, "a failure releases the lock")                                                            \
        X(DOWN, 7, "rolling back a component that is down needs the lock")                                   \
        X(REFUTED, 7, "failures are not published to other masters")                                         \
        X(FOREIGN, 9, "a rollback overwrites external changes")                                              \
        X(STANDBY, 10, "there is no standby before an API server stops")                                     \
        X(ADDRESS, 10, "the master does not wait until the VIP has moved")                                   \
        X(OWN_STANDBY, 10, "an earlier standby is ended too")                                                \
        X(JOURNAL, 11, "a step begins before the journal records it")                                        \
        X(STRANGE, 11, "a journal from a newer release is overwritten")                                      \
        X(DISK, 5, "a member is defragmented on a full disk")                                                \
        X(RESCUE, 12, "a full etcd waits for the lock")                                                      \
        X(ORDER, 12, "all members without room begin at the same time")                                      \
        X(ALL, 12, "unresponsive members are ignored")                                                       \
        X(SETTLE, 12, "the first member begins after a single probe")                                        \
        X(IN_VAIN, 12, "live data is defragmented repeatedly")

#define LOCK_RULE_NAME(name, rule, without) LOCK_RULE_##name,
enum lock_rule { LOCK_RULES(LOCK_RULE_NAME) LOCK_N_RULES };

#ifdef LOCK_SWITCHES
extern uint64_t lock_rules_off; /* one bit per enum lock_rule; defined by the test */
#define LOCK_RULE(name) (!(lock_rules_off >> LOCK_RULE_##name & 1))
#else
#define LOCK_RULE(name) true
#endif

#endif
