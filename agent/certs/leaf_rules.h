/* The rules by which a master signs its leaf certificates again. Restarts for them go by
 * agent/maintenance/lock_rules.h.
 *
 * A rule is changed only together with a simulation that supports the change: `tests/run sim`. leaf_sim runs
 * one to five masters through years, then again with each rule of the table below left out: a claim must
 * then be violated.
 *
 * Claims:
 *
 *   S3  every master that runs shows certificates that the others accept, also one that is switched on now
 *       with its old files; no clock signs that most masters contradict, as long as there is time
 *   S4  what a server has refused on one master begins on no second one before its last two weeks; what
 *       somebody else wrote stays
 *   L1  certificates are renewed in time with a master dead for ever, and without etcd
 *   L2  all off for 400 days, then on: they serve without a person
 *   L3  a server that a certificate has stopped gets its old one back; before the last two weeks that happens
 *       three times at most
 *
 * S4 needs etcd to carry the news, and ends two weeks before the old certificate does: L1 goes first. Leaves
 * take no turn: masters that are overdue and begin within the same minute may not hear of one another.
 *
 *  1. Leaves need nobody (due.c). They are due at two thirds of their life, each master later than the one
 *     before. Before the kubelet starts, what ends within two days is signed.
 *
 *  2. Clocks (due.c). This clock must be that of most masters that are heard. Any clock signs what is in its
 *     last two weeks by half of the clocks.
 *
 *  3. Proof is what the port serves (verify_state.c). The trial is on disk before the certificate is, so the
 * next run ends what a killed one began. What its server does not take is taken back, and tried at the next
 *     run, three times in all. Until the proof the other masters wait with theirs.
 *     - In the last two weeks everybody tries again. A server that goes on with the old one is then
 *       restarted in its turn.
 *     - In the last two days nothing is taken back.
 *
 * Days are those of a certificate of a year; due.h has them for shorter ones. */
#ifndef AGENT_CERTS_LEAF_RULES_H
#define AGENT_CERTS_LEAF_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* As LOCK_RULES: name, rule, what happens without it */
#define LEAF_RULES(X)                                                                                        \
        X(EARLY, 1, "a leaf is due in its last days")                                                        \
        X(STAGGER, 1, "all masters are due on the same day")                                                 \
        X(BOOT, 1, "nothing is signed before the kubelet starts")                                            \
        X(CLOCK, 2, "each clock may sign")                                                                   \
        X(ANY_CLOCK, 2, "masters that disagree on the time never sign")                                      \
        X(BACK, 3, "what stops its server stays")                                                            \
        X(FOREIGN, 3, "what somebody else wrote is taken back, too")                                         \
        X(HOLD, 3, "nobody minds what another master's server refused")                                      \
        X(UNPROVEN, 3, "nobody minds a trial that has not ended")                                            \
        X(TRIES, 3, "what was refused is tried each day")                                                    \
        X(LAST, 3, "what was refused waits for ever")                                                        \
        X(RESTART, 3, "a server that reads no new file is never restarted")                                  \
        X(NEEDLESS, 3, "a server is restarted while what it serves has time")                                \
        X(SPENT, 3, "a certificate comes back in its last days")

#define LEAF_RULE_NAME(name, rule, without) LEAF_RULE_##name,
enum leaf_rule { LEAF_RULES(LEAF_RULE_NAME) LEAF_N_RULES };

#ifdef LEAF_SWITCHES
extern uint64_t leaf_rules_off; /* bit: enum leaf_rule; the test's */
#define LEAF_RULE(name) (!(leaf_rules_off >> LEAF_RULE_##name & 1))
#else
#define LEAF_RULE(name) true
#endif

#endif
