/* The rules of the lease. The code cites them as "lease rule 7"; docs/lease.md says what they promise. A
 * diskless lease in the manner of PaxosLease (Trencseni et al., 2012) on VRRP's timers (RFC 9568: skew time,
 * the order of nodes, an Active that advertises).
 *
 * A rule is changed only together with a simulation that supports the change: `tests/run sim`. lease_sim runs
 * whole groups of these modules on virtual time, in random schedules of everything that can go wrong, and
 * looks for two leases or two owners after every event. lease_mutants leaves out each rule, by the table
 * below: some schedules must then violate a claim.
 *
 * Rules and their files, in vrrp/protocol unless said otherwise:
 *
 *   1, 3, the step         lease.c
 *   1 and 14: waking up    vrrp/router/host.c
 *   2                      session.h
 *   4, 5 and 11: answers   lease_vote.c
 *   5, 8: asking first     lease_probe.c
 *   6, 7, 9, 10, 14, 15    lease_owner.c
 *   12, 16                 lease_members.c, list.h; what is published: agent/members/reconcile.h
 *   13                     vrrp/router/guard.h; before each add: vrrp/router/group_address.c
 *   15, each repetition    vrrp/router/group_announce.c
 *
 * What docs/lease.md promises, as the simulations look at it:
 *
 *   S1  never two leases at once
 *   S2  two members have the address at once only while its holder is frozen, or until rules 13 and 14 act
 *       after its thaw. V and the kernel's slack bound that time
 *   S5  after a recovery no lost machine gets a lease, if from its start on it can talk with a member at an
 *       address that it knows. One that was cut off has none 2 D after it can, and never again
 *   L   where a majority of the newest list can hear one another, and nothing fails for 2 D + A, there is one
 *       owner; after preemption it is of the best class that is reachable. Who hears only a part of that
 *       majority can split the votes with a candidate that it does not hear. Such a round costs D + 2 A more
 *       (seen in one of a million random schedules), and the random wait of rule 6 ends it
 *
 * Constants:
 *
 *   A           the advertisement interval, 10 ms to 40.95 s
 *   D           3 A: how long a promise lasts
 *   e           2 % of D + 1 ms: by how much clocks may differ in D
 *   R           removalBudget: how long the kernel may take to remove the address, at least 5 ms
 *   V           valid_lft of the address
 *   M           majority of the list: half of it, rounded down, plus 1
 *   skew        by how much a member of a lower class or priority asks later: vrrp_lease_skew_us()
 *   add budget  how long an add may take, at most A
 *
 * Where D - e - R < 2 A the configuration is refused. A claim, or what acknowledges it, may be lost without
 * the address being lost if the next round trip is shorter than D - e - R - 2 A.
 *
 * Messages (vrrp/protocol/lease_wire.h) carry the generation of the sender's list, its rank = (class,
 * priority, id), and whether it is on standby or a witness. A ballot = (num, src, boot, count) names one
 * candidature:
 *
 *   CLAIM(ballot, k, ACTIVE, released)  I stand, or hold the address (ACTIVE); the k-th claim of the ballot
 *   ACK(ballot, k)                      I promise: nobody else for D
 *   PROBE(n)                            could I win? With preempt and a ballot: would you follow me instead
 *                                       of its holder?
 *   YES(n)                              you could, as far as I am concerned
 *   RESIGN(ballot, succ)                the ballot is over and its address gone; succ may follow at once
 *   PREEMPT(ballot)                     a majority would follow me, who am better than you
 *   NACK(list)                          this is my list of members
 *   CHALLENGE, RESPONSE                 sessions, rule 2
 *
 * A member is Backup, Candidate, Active, or Leaving: it gave up and waits until the kernel has removed the
 * address. It keeps boot, maxnum (the highest num it heard of), the newest list (on disk; its generation
 * never decreases), its ballot, its promise (holder, ballot, until), sent[k] (when claim k left), ack[m]
 * (sent[k] of the newest claim that m acknowledged), lease (its end), down and silent (before which it does
 * not stand), and per peer the session, when it was heard last, with which rank and generation.
 *
 * 1. Clock. Times are microseconds of CLOCK_MONOTONIC_RAW: chrony slews CLOCK_MONOTONIC by up to 83,333 ppm
 *    by default, and e covers 2 %. The time of a claim is read before it is sent, the time of what is
 *    received after it was received; no cached time decides anything. So whatever the network takes in
 *    between is on the safe side. Timers are hints: when one fires the clock is read again. If BOOTTIME -
 *    MONOTONIC changed since the last wake-up the machine was suspended: remove the address, forget
 *    everything volatile, act as started, with a new boot.
 *
 * 2. Session. Only datagrams of a boot that was proven count, each once and in order: session.h.
 *
 * 3. Start. Addresses marked as ours are removed. silent = now + 1.002 D, down = silent + skew. While silent,
 *    a member handles sessions, generations and RESIGN; it sends no ACK and no YES, and does not stand: it
 *    may have promised something in an earlier life.
 *
 * 4. Vote. On CLAIM(b, k) from a listed member of equal generation:
 *    - if `released` matches the own promise, that is cleared (never one to oneself): the successor's claim
 *      may overtake the resignation on its way here;
 *    - silent, or promised to another and unexpired, or Active or Leaving: no acknowledgement;
 *    - a Candidate ignores the claim, unless it has ACTIVE or comes from a higher rank: then the Candidate
 *      yields (rule 9), and goes on;
 *    - promise = (src, b, now + D), down = now + D + skew, ACK(b, k).
 *    Voting ignores class and standby: the address must be somewhere. Who is shutting down, or not in its own
 *    list, votes for nobody.
 *
 * 5. Probe. When down and silent have passed and no promise to another is unexpired: PROBE every A/2. A
 *    member answers YES, which changes nothing with it, unless it would refuse a claim by rule 4 or is a
 *    Candidate of higher rank. With YES from a majority (itself included) to one of its last two probes a
 *    member stands. A list of one needs no probe. Without probes a member that hears nobody, but is heard,
 *    would make everyone yield to a node that can never win.
 *
 * 6. Stand. A new ballot, num = ++maxnum (every message heard raises maxnum), no acknowledgements; CLAIM at
 *    once and every A/4. No lease within D: yield, then wait skew + random(0..A). On standby, as a witness,
 *    without a usable link, not in the list, while shutting down, or while a removal is unanswered, a member
 *    does not stand.
 *
 * 7. Lease. With each claim k: sent[k] = its time s, ack[self] = s, promise = (self, b, s + D). An ACK counts
 *    if its ballot and generation are the own ones and claim k is remembered. lease = max(lease, M-th newest
 *    ack + D - e). When lease - R > now + add budget a Candidate becomes Active: it adds the address, claims
 *    with ACTIVE at once and then every A.
 *
 * 8. Preempt. A Backup that is better than the Active for 5 A (BETTER_INTERVALS, and the configured delay)
 *    sends PROBE with preempt and the Active's ballot every A/2. Members answer YES if nothing but the
 *    promise to that ballot stands in the way, the Active if the ballot is its own and the sender is better.
 *    With a majority the Backup sends PREEMPT(ballot) to the Active, which checks both again and gives up
 *    naming it. Better is, with `preempt: health`, a better class; with `always`, a better class or a higher
 *    priority in the same class (the id does not count); with `never`, nothing. Nobody ever breaks a promise
 *    for class or rank.
 *
 * 9. Yield (there is no address). Ballot, acknowledgements and own promise are void; RESIGN(ballot); down =
 *    now + skew.
 *
 * 10. Give up. When lease - R is reached, on shutdown, standby, request, preemption, when the link goes, when
 *     the kernel refuses the address, when not in the list any more, on an ACTIVE claim of a higher num, and
 *     when the class falls to failed while a member of better class was heard within D. Claim no more; remove
 *     the address; wait for the kernel's answer, also where an add is still pending; then clear the own
 *     promise, void the ballot, RESIGN(ballot, succ), down = now + skew + (A if a successor is named, else
 *     D/2). The own promise stays until the address is gone, and who is Leaving votes as little as the
 *     Active. The successor is the one that was asked for, else the highest rank among those listed that are
 *     of equal generation, neither on standby nor witnesses, and were heard within D; when the class is the
 *     reason, only one of better class. Where somebody else is Active, nobody is named, nor where the lease
 *     ran out: who could not reach a majority should not choose.
 *
 * 11. Resign. RESIGN clears a promise only if holder and ballot both match; then down = min(down, now + skew,
 *     and A/4 more if a successor is named). The named one, if it may stand (rule 6), is not silent, and has
 *     made no other promise, stands at once with released = (src, ballot), which all claims of that ballot
 *     carry. RESIGN is accepted whatever the generation.
 *
 * 12. Members. Lists differ by one member per generation. Of messages of another generation only RESIGN and
 *     lists count.
 *    - On a list of higher generation: store it on disk, then adopt it: the promise and the lease's end stay,
 *      acknowledgements and answers to probes are forgotten. One NACK to all tells it on.
 *    - On a message of lower generation: NACK with the own list. On a message of higher generation without
 *      list: the same, so that the other sees who is behind and answers with its list. At most one NACK per
 *      A/4 and peer; a list that is being stored is not asked for again within D.
 *    - Generation g + 2 is published only when at least half of the list of g go by g + 1 or later, and 1.1 D
 *      have passed since. The rest is no majority of g. More cannot be asked: who left a list of two is off.
 *    - A member that has run for D before it is listed votes at once. If the second member is started only
 *      then, the two have no majority until its silence ends: about 1.2 A without an owner.
 *    - An owner that is removed from the list resigns to members that do not hear it any more: they wait for
 *      the end of their promises. To remove it without a gap, move the address first.
 *
 * 13. Guard. A thread with nothing else to do removes the address at lease - R, whatever the main loop does.
 *     Adds and refreshes (every V/3) are issued only before lease - R. After every add the clock is read:
 *     past lease - R rule 10 comes before any announcement. An address where none should be (after a suspend,
 *     or found by rule 14) is the guard's at once. valid_lft has whole seconds: 1 left the interface after
 *     1.02 to 1.22 s, 2 after 2.01 to 2.33 s (Linux 6.18).
 *
 * 14. Gap. After a wake-up more than A late, in this order: check the lease; drain the socket, keeping only
 *     sequence numbers; compare the kernel's addresses with the state (Active under a valid lease: add again
 *     what is missing; else remove what is there); a Backup sets down = max(down, now + A + skew).
 *
 * 15. Announce only while now < lease - R, each repetition separately; again when a foreign ARP or ND message
 *     for the address is heard.
 *
 * 16. Gone. A recovery makes a list of the survivor alone, with a generation beyond all that the lost
 * machines can have. The operator says that they are off. They stay in a list `gone` (agent/members/gone.h).
 *    - Every A/2 a member sends NACK to each of them, under the id that the lost one knows for the member's
 *      address. It does not wait to be asked: who starts is silent, and must know before that ends.
 *    - Of a lost machine only NACK is heard: it may have been the survivor of a later recovery.
 *    - Who hears of a newer list without itself counts as not listed at once, before that list is on disk. */
#ifndef VRRP_PROTOCOL_LEASE_RULES_H
#define VRRP_PROTOCOL_LEASE_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* The rules that a test can leave out, one by one or together: a simulation that finds nothing wrong proves
 * something only if it finds what goes wrong without each rule. In the product LEASE_RULE(NAME) is the
 * constant true, and nothing of this is compiled. With VRRP_LEASE_SWITCHES it asks the test's mask; only
 * tests are built so.
 *
 * name, rule, what happens without it */
#define VRRP_LEASE_RULES(X)                                                                                  \
        X(RESTART, 1, "a member forgets nothing when it is restarted after a suspend")                       \
        X(SESSION_PROOF, 2, "a boot is believed without a challenge")                                        \
        X(SESSION_ORDER, 2, "repeated and reordered messages count")                                         \
        X(SILENT, 3, "a member votes at once after its start")                                               \
        X(RELEASED, 4, "a claim that shows a resignation does not free the promise")                         \
        X(LISTED, 4, "who is not in the list is answered as who is")                                         \
        X(REFUSE_OTHERS, 4, "an unexpired promise refuses nobody")                                           \
        X(ACTIVE_REFUSES, 4, "the Active acknowledges others")                                               \
        X(CANDIDATE_YIELDS, 4, "a Candidate yields to nobody")                                               \
        X(ANY_CLASS, 4, "a member votes for no class worse than its own")                                    \
        X(DOWN_TIMER, 4, "a vote does not put off the own candidature")                                      \
        X(PROMISED_WAITS, 5, "an own promise to another does not put off the own candidature")               \
        X(PROBE, 5, "a member stands without asking whether it could win")                                   \
        X(STAND_ENDS, 6, "a Candidate that gets no lease goes on claiming")                                  \
        X(OWN_PROMISE, 7, "a claim does not bind the claimant's own vote")                                   \
        X(ACK_BALLOT, 7, "acknowledgements of other ballots count")                                          \
        X(ACK_SENT, 7, "the lease counts from the receipt of the acknowledgement")                           \
        X(MAJORITY, 7, "the newest acknowledgement of anybody makes the lease")                              \
        X(DRIFT, 7, "the lease lasts D instead of D - e")                                                    \
        X(REMOVAL, 7, "nothing is kept back for the removal: R is 0")                                        \
        X(PREEMPT_MAJORITY, 8, "who is better asks the Active to give up, majority or not")                  \
        X(PREEMPT_CHECK, 8, "the Active gives up whatever class and ballot it is asked with")                \
        X(YIELD_TELLS, 9, "a Candidate that yields does not resign")                                         \
        X(WAIT_REMOVED, 10, "the resignation does not wait for the kernel")                                  \
        X(HIGHER_ACTIVE, 10, "the Active ignores an Active of a higher ballot")                              \
        X(NOT_LISTED, 10, "who is not in the list any more stays Active")                                    \
        X(RESIGN_BALLOT, 11, "a resignation clears the promise to any ballot of its sender")                 \
        X(SUCCESSOR_FREE, 11, "the named successor stands although it promised to another")                  \
        X(GEN_EQUAL, 12, "votes count across generations of the list")                                       \
        X(FORGET_ACKS, 12, "acknowledgements outlive a change of the list")                                  \
        X(KEEP_PROMISE, 12, "a change of the list clears the promise")                                       \
        X(LEASE_CHECK, 13, "the end of the lease is not looked at, nor is the guard set")                    \
        X(GAP, 14, "a late wake-up is a wake-up like any other")                                             \
        X(ANNOUNCE, 15, "the address is announced although lease - R has passed")                            \
        X(TELL_GONE, 16, "lost machines are not told the new list")                                          \
        X(DROPPED, 16, "who hears of a list without itself goes on until that is on disk")

#define VRRP_LEASE_RULE(name, rule, without) VRRP_LEASE_RULE_##name,
enum vrrp_lease_rule { VRRP_LEASE_RULES(VRRP_LEASE_RULE) VRRP_LEASE_N_RULES };

#ifdef VRRP_LEASE_SWITCHES
extern uint64_t vrrp_lease_rules_off; /* bit: enum vrrp_lease_rule; the test's */
#define LEASE_RULE(name) (!(vrrp_lease_rules_off >> VRRP_LEASE_RULE_##name & 1))
#else
#define LEASE_RULE(name) true
#endif

#endif
