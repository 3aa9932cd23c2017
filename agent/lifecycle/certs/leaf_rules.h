/* The rules by which a master renews its leaf certificates. The restarts that a renewal requires follow
 * agent/lifecycle/maintenance/lock_rules.h.
 *
 * Change a rule only together with a simulation that supports the change: `tests/run sim`. leaf_sim runs
 * one to five masters through years. It then repeats that with each rule in the table below disabled, and
 * expects that a claim is violated.
 *
 * Claims:
 *
 *   S3  Every running master presents certificates that the others accept, including a master that is
 *       powered on now with its old files. As long as there is time, no master signs with a clock that a
 *       majority of the masters contradict.
 *   S4  If a server has rejected a new certificate on one master, that renewal does not begin on a second
 *       master before the certificate's last two weeks. Externally written files are preserved.
 *   L1  Certificates are renewed in time even if a master is permanently dead, and without etcd.
 *   L2  If all masters are powered off for 400 days and then on again, they serve without operator action.
 *   L3  A server that a new certificate has stopped gets its old certificate back. Before the last two
 *       weeks, this happens at most three times.
 *
 * S4 needs etcd to carry the peer status, and stops applying two weeks before the old certificate expires,
 *    because L1 takes precedence. Leaf renewals do not take the maintenance lock, so overdue masters that
 *    begin within the same minute may not learn of each other.
 *
 *  1. Leaf renewal depends on no other node (due.c). A certificate is due at two thirds of its lifetime,
 *     on each master later than on the previous one. Before the kubelet starts, the certificates that
 *     expire within two days are renewed.
 *
 *  2. Clocks (clock_trust.h). This clock must agree with a majority of the reachable masters. Any clock may
 * sign a certificate that is in its last two weeks according to half of the clocks.
 *
 *  3. A certificate is verified when the port serves it (verify.c). The verification record is
 *     written to disk before the certificate, so the next run finishes what a killed run began. A
 *     certificate that its server does not load is rolled back and retried in the next run, with three
 *     attempts in total. The other masters postpone their renewal of that certificate until it is
 *     verified.
 *     - In the last two weeks, every master tries again. A server that keeps serving the old certificate
 *       is then restarted under the maintenance lock.
 *     - In the last two days, nothing is rolled back.
 *
 * These periods apply to a one-year certificate. due.h defines them for shorter lifetimes. */
#ifndef AGENT_CERTS_LEAF_RULES_H
#define AGENT_CERTS_LEAF_RULES_H

#include <stdint.h>

/* Columns as in LOCK_RULES: name, rule number, and what happens without the rule. */
#define LEAF_RULES(X)                                                                                        \
        X(EARLY, 1, "a leaf certificate is due only in its last days")                                       \
        X(STAGGER, 1, "all masters are due on the same day")                                                 \
        X(BOOT, 1, "nothing is signed before the kubelet starts")                                            \
        X(CLOCK, 2, "any clock may sign")                                                                    \
        X(ANY_CLOCK, 2, "masters that disagree on the time never sign")                                      \
        X(BACK, 3, "a certificate that stops its server is kept")                                            \
        X(FOREIGN, 3, "an externally written file is rolled back too")                                       \
        X(HOLD, 3, "a rejection on another master is ignored")                                               \
        X(UNPROVEN, 3, "an unfinished verification is ignored")                                              \
        X(TRIES, 3, "a rejected renewal is retried every day")                                               \
        X(LAST, 3, "a rejected renewal is postponed forever")                                                \
        X(RESTART, 3, "a server that does not reload its file is never restarted")                           \
        X(NEEDLESS, 3, "a server is restarted long before its certificate expires")                          \
        X(SPENT, 3, "an old certificate is restored in its last days")

#define LEAF_RULE_NAME(name, rule, without) LEAF_RULE_##name,
enum leaf_rule { LEAF_RULES(LEAF_RULE_NAME) LEAF_N_RULES };

#ifdef LEAF_SWITCHES
extern uint64_t leaf_rules_off; /* one bit per enum leaf_rule; defined by the test */
#define LEAF_RULE(name) (!(leaf_rules_off >> LEAF_RULE_##name & 1))
#else
#define LEAF_RULE(name) true
#endif

#endif
