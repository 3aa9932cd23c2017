/* The rules of the majority lease. The code cites them as "lease rule 7", and docs/lease.md describes
 * their guarantees. The protocol is a diskless lease in the manner of PaxosLease (Trencseni et al., 2012)
 * that uses VRRP's timers (RFC 9568: skew time, the order of nodes, and an Active that advertises).
 *
 * Change a rule only together with a simulation that supports the change: `tests/run sim`. lease_sim runs
 * whole groups of these modules on virtual time, with random schedules of all possible faults, and checks
 * for two leases or two VIP owners after every event. lease_mutants disables each rule in turn, using the
 * table below. Some schedules must then violate a guarantee.
 *
 * The rules are implemented in these files, in vrrp/protocol unless another folder is given:
 *
 *   1, 3, event dispatch   lease.c
 *   1 and 14: waking up    vrrp/router/host.c
 *   2                      session.h
 *   4, 5 and 11: replies   lease_vote.c
 *   5, 8: sending probes   lease_probe.c
 *   17                     lease_probe.c
 *   6, 7, 9, 10, 14, 15    lease_owner.c
 *   12, 16                 lease_members.c, list.h; publishing a list: agent/state/members/reconcile.h
 *   13                     vrrp/router/guard.h; before each add: vrrp/router/group_change.c
 *   15, each repetition    vrrp/router/group_announce.c
 *
 * The guarantees of docs/lease.md, as the simulations check them:
 *
 *   S1  There are never two leases at the same time.
 *   S2  Two members have the VIP at the same time only while its owner is frozen, or until rules 13 and 14
 *       take effect after it resumes. V and the kernel's expiry delay limit that time.
 *   S5  After a recovery, a lost machine does not get a lease if, from the moment it starts, it can
 *       communicate with a member at an address that it knows. A lost machine that was partitioned has no
 *       lease 2 D after it can do so, and never gets one again.
 *   L   If a majority of the newest list can reach one another, and nothing fails for 2 D + A, there is
 *       one owner. After preemption, the owner has the best class that is reachable. A member that
 *       receives messages from only a part of that majority can split the vote with a candidate that it
 *       receives nothing from. Such a round costs another D + 2 A (seen in one of a million random
 *       schedules), and the random wait of rule 6 ends it.
 *
 * Constants:
 *
 *   A           the advertisement interval, 10 ms to 40.95 s
 *   D           3 A: how long a promise lasts
 *   e           2 % of D + 1 ms: how far clocks may drift apart during D
 *   R           removalBudget: how long the kernel may take to remove the VIP, at least 5 ms
 *   V           valid_lft of the VIP
 *   M           the majority of the member list: half of its size, rounded down, plus 1
 *   skew        how much later a member of a worse class or lower priority probes: vrrp_lease_skew_us()
 *   add budget  how long adding the VIP may take, at most A
 *
 * A configuration with D - e - R < 2 A is rejected. The owner keeps the VIP despite the loss of one claim
 * or its acknowledgments if the next round trip is shorter than D - e - R - 2 A.
 *
 * Every message (vrrp/protocol/lease_wire.h) carries the generation of the sender's member list, the
 * sender's rank = (class, priority, id), and whether the sender is in standby or a witness. The class is
 * the health status (class.h). A ballot = (num, src, boot, count) identifies one candidacy.
 *
 *   CLAIM(ballot, k, ACTIVE, released)  The sender is a candidate, or holds the VIP (ACTIVE). This is
 *                                       the k-th claim of the ballot.
 *   ACK(ballot, k)                      The sender promises to vote for no other member for D.
 *   PROBE(n)                            Asks whether the sender could win. With preempt and a ballot, it
 *                                       asks whether the receiver would vote for the sender instead of
 *                                       the holder of that ballot.
 *   YES(n)                              The sender would vote for the member that probed.
 *   RESIGN(ballot, succ)                The ballot is void and the sender has removed the VIP. succ may
 *                                       take over immediately.
 *   PREEMPT(ballot)                     The sender is better than the receiver, and a majority would
 *                                       vote for it.
 *   NACK(list)                          Carries the sender's member list.
 *   CHALLENGE, RESPONSE                 Establish a session (rule 2).
 *
 * A member is Backup, Candidate, Active or Leaving. A Leaving member has given up the VIP and waits until
 * the kernel has removed it. Each member keeps this state:
 *
 *   boot          the random ID of its process (session.h)
 *   maxnum        the highest ballot num that it has seen
 *   list          the newest member list; it is stored on disk, and its generation never decreases
 *   ballot        its own ballot
 *   promise       (holder, ballot, until)
 *   sent[k]       the time when claim k was sent
 *   ack[m]        sent[k] of the newest claim that member m acknowledged
 *   lease         the time when its lease expires
 *   down, silent  the times before which it does not become a Candidate
 *   per peer      the session, and the time, rank and generation of the last message
 *
 * 1. Clock. Times are microseconds of CLOCK_MONOTONIC_RAW, because chrony slews CLOCK_MONOTONIC by up to
 *    83,333 ppm by default and e covers only 2 %. The time of a claim is read before the claim is sent,
 *    and the time of a received message is read after it was received. No decision uses a cached time. Any
 *    network delay therefore errs on the safe side. Timers are only hints: when one fires, the clock is
 *    read again. If BOOTTIME - MONOTONIC has changed since the last wake-up, the machine was suspended.
 *    The member then removes the VIP, discards all volatile state, and acts as if it had just started,
 *    with a new boot.
 *
 * 2. Session. Only datagrams from a verified boot are accepted, each at most once and in order. See
 *    session.h.
 *
 * 3. Start. The member removes the addresses that carry triarch's mark, and sets silent = now + 1.002 D
 *    and down = silent + skew. While it is silent, it handles sessions, generations and RESIGN. It sends
 *    no ACK and no YES and does not become a Candidate, because it may have made a promise before it
 *    restarted.
 *
 * 4. Vote. On CLAIM(b, k) from a listed member of the same generation:
 *    - If `released` matches the receiver's promise, that promise is cleared, because the successor's
 *      claim may arrive before the RESIGN. A member's promise to itself is never cleared in this way.
 *    - The receiver does not acknowledge the claim if it is silent, has an unexpired promise to another
 *      member, or is Active or Leaving.
 *    - A Candidate ignores the claim, unless the claim has ACTIVE or comes from a higher rank. In that
 *      case the Candidate yields (rule 9) and continues with the next step.
 *    - The receiver sets promise = (src, b, now + D) and down = now + D + skew, and sends ACK(b, k).
 *    Voting ignores class and standby, because some member must hold the VIP. A member that is shutting
 *    down, or is not in its own list, does not vote.
 *
 * 5. Probe. When down and silent have passed, and the member has no unexpired promise to another member,
 *    it sends PROBE every A/2. A receiver replies YES, unless it would refuse a claim under rule 4 or is a
 *    Candidate of higher rank. The reply does not change the receiver's state. A member becomes a
 *    Candidate when a majority (including itself) has replied YES to one of its last two probes. The only
 *    member of a list needs no probe. Without probes, a member that can send but not receive would make
 *    all others yield to a node that can never win.
 *
 * 6. Stand for election. The new Candidate creates a ballot with num = ++maxnum (every received message
 *    raises maxnum) and no acknowledgments. It sends CLAIM immediately and then every A/4. If it gets no
 *    lease within D, it yields and then waits for skew + random(0..A). A member does not become a
 *    Candidate if it is in standby, is a witness, has no usable link, is not in the list, is shutting
 *    down, or waits for the kernel's reply to a removal.
 *
 * 7. Lease. With each claim k, sent at time s, the member sets sent[k] = s, ack[self] = s and promise =
 *    (self, b, s + D). An ACK counts if its ballot and generation are the member's own and claim k is
 *    still recorded. Then lease = max(lease, M-th newest ack + D - e). When lease - R > now + add budget,
 *    a Candidate becomes Active: it adds the VIP, and sends CLAIM with ACTIVE immediately and then every
 *    A. The first interval is shorter, so that all groups of a process claim at the same time.
 *    The lease of a list's only member does not expire: the member renews it before it handles any event,
 *    however late, and does not arm the guard. No other member can get a lease meanwhile, because the next
 *    list has two members and needs both votes, and the list after that is published only once this member
 *    uses the next one (rule 12). When it adopts that list, its last claim limits the lease again. V still
 *    applies, because the list moves on without an agent that was killed.
 *
 * 8. Preempt. A Backup that has been better than the Active for 5 A (BETTER_INTERVALS) plus the configured
 *    delay sends PROBE with preempt and the Active's ballot every A/2. A member replies YES if nothing
 *    except a promise to that ballot prevents it from voting for the sender. The Active replies YES if the
 *    ballot is its own and the sender is better. With a majority, the Backup sends it PREEMPT(ballot).
 *    The Active checks both conditions again, gives up the VIP, and names the Backup as its successor.
 *    With `preempt: health`, "better" means a better class. With `always`, it means a better class, or a
 *    higher priority in the same class (the id does not count). With `never`, no member is better. A
 *    member never breaks a promise because of class or rank.
 *
 * 9. Yield. This applies to a Candidate, which does not have the VIP. It discards its ballot, its
 *    acknowledgments and its promise to itself, sends RESIGN(ballot), and sets down = now + skew.
 *
 * 10. Give up. The Active gives up the VIP when:
 *     - lease - R is reached;
 *     - it shuts down, enters standby, is asked to give up, or is preempted;
 *     - its link goes down, or the kernel refuses to add the VIP;
 *     - it is no longer in the list;
 *     - it receives an ACTIVE claim with a higher num; or
 *     - its class drops to failed, and it has received a message from a member of a better class within D.
 *     It stops sending claims, removes the VIP, and waits for the kernel's reply, even if an add is still
 *     pending. Then it clears its promise to itself, discards the ballot, sends RESIGN(ballot, succ), and
 *     sets down = now + skew + (A if a successor is named, else D/2). The promise to itself stays until
 *     the VIP is removed, and a Leaving member refuses to vote just as the Active does.
 *     The successor is the member that was requested. Otherwise it is the listed member of the highest
 *     rank that has the same generation, is neither in standby nor a witness, and from which a message was
 *     received within D. If the class is the reason for giving up, the successor must have a better class.
 *     No successor is named if another member is Active. None is named if the lease expired either,
 *     because a member that could not reach a majority should not choose.
 *
 * 11. Resign. RESIGN clears a promise only if both the holder and the ballot match. The receiver then sets
 *     down = min(down, now + skew + (A/4 if a successor is named)). The named successor immediately
 *     becomes a Candidate if rule 6 allows it, it is not silent, and it has made no other promise. It sets
 *     released = (src, ballot), which all claims of its new ballot carry. RESIGN is accepted from any
 *     generation.
 *
 * 12. Members. Consecutive generations of the list differ by one member. Of the messages from another
 *     generation, only RESIGN and lists are accepted.
 *     - A member that receives a list of a higher generation stores it on disk and then adopts it. The
 *       promise and the lease's expiry time stay; acknowledgments and replies to probes are discarded. The
 *       member passes the list on with one NACK to all members.
 *     - A member replies to a message of a lower generation with a NACK that carries its own list. It does
 *       the same for a message of a higher generation that carries no list, so that the sender sees that
 *       the member is behind and replies with its list. A member sends at most one NACK per A/4 and peer,
 *       and does not request a list that it is storing again within D.
 *     - Generation g + 2 is published only when at least half of the members of g use g + 1 or later, and
 *       1.1 D have passed since then. The remaining members are not a majority of g. More cannot be
 *       required, because the member that left a list of two is switched off.
 *     - A member that has run for D before it is listed votes immediately. If the second member starts
 *       only when it is listed, the two have no majority until its silent period is over. The VIP then has
 *       no owner for about 1.2 A.
 *     - If the owner is removed from the list, the members no longer accept its messages, including its
 *       RESIGN, so they wait until their promises expire. To remove the owner without an outage, move the
 *       VIP first.
 *
 * 13. Guard. A dedicated thread removes the VIP at lease - R, regardless of what the main loop is doing.
 *     Adds and refreshes (every second) are issued only before lease - R. The clock is read after each add:
 *     if lease - R has passed, rule 10 applies before any announcement. If the VIP is present when it
 *     should not be (after a suspend, or found by rule 14), the guard removes it immediately. valid_lft is
 *     in whole seconds: with a value of 1 the kernel removed the address after 1.02 to 1.22 s, and with 2
 *     after 2.01 to 2.33 s (Linux 6.18). A refresh waits for the kernel's RTNL lock, so V must be longer
 *     than that lock is held (vrrp/router/group.h).
 *
 * 14. Gap. A member that wakes up more than A late takes these steps, in this order:
 *     - It checks the lease.
 *     - It drains the socket, and keeps only the sequence numbers.
 *     - It compares the kernel's addresses with its state. An Active with a valid lease adds the missing
 *       VIPs again; any other member removes the VIPs that are present.
 *     - If it is a Backup, it sets down = max(down, now + A + skew).
 *
 * 15. Announce. The VIP is announced only while now < lease - R, which is checked separately for each
 *     repetition. It is announced again when another host's ARP or ND message for the VIP is received.
 *
 * 16. Gone. A recovery creates a list that contains only the survivor, with a generation higher than any
 *     that the lost machines can have. The operator confirms that they are switched off. They stay
 *     recorded in the list `lost` (agent/state/members/lost.h).
 *     - Every A/2, a member sends NACK to each lost machine, using the id that the lost machine knows for
 *       the member's address. It does not wait for a request, because a machine that starts is silent and
 *       must learn the list before its silent period is over.
 *     - Only NACK is accepted from a lost machine, which may have been the survivor of a later recovery.
 *     - A member that receives a newer list that does not contain it counts as not listed immediately,
 *       even before that list is on disk.
 *
 * 17. Return. After a pause of the network or of all machines, the former Active should win, because it
 *     still has the clients' connections. A Backup assumes a pause if, since it last voted for the Active,
 *     its first probe got no majority, its link went down, or rule 14 applied. When it then has a majority
 *     under rule 5, it waits for A/4: it continues to probe, and replies YES only to the former Active.
 *     While it receives messages from that member, it waits for 2.25 A, which covers the wait of rule 10.
 *     The wait does not hold back a member that has a better class than the former Active or would preempt
 *     it. It ends if the former Active is in standby or names a successor, or with a vote for any
 *     Candidate. If only the Active fails, the first probe succeeds, and nothing is delayed. The same
 *     holds for a pause that ends before that probe. A member whose lease has expired repeats its probe
 *     every A/10 until it receives any message, for at most 20 A. The rule affects only probes and the time
 *     of a candidacy, so S1 does not depend on it. */
#ifndef VRRP_PROTOCOL_LEASE_RULES_H
#define VRRP_PROTOCOL_LEASE_RULES_H

#include <stdint.h>

/* The rules that a test can disable, individually or together. A simulation that finds no violation is
 * meaningful only if it does find one when each rule is disabled. In the product, LEASE_RULE(NAME) is the
 * constant true, and the switches are not compiled. With VRRP_LEASE_SWITCHES, which only tests define, it
 * reads the test's mask.
 *
 * Columns: name, rule number, behavior without the rule. */
#define VRRP_LEASE_RULES(X)                                                                                  \
        X(RESTART, 1, "a member keeps its state when it restarts after a suspend")                           \
        X(SESSION_PROOF, 2, "a boot ID is accepted without a challenge")                                     \
        X(SESSION_ORDER, 2, "replayed and reordered messages are accepted")                                  \
        X(SILENT, 3, "a member votes immediately after it starts")                                           \
        X(RELEASED, 4, "a claim that reports a resignation does not clear the promise")                      \
        X(LISTED, 4, "an unlisted sender is treated like a listed member")                                   \
        X(REFUSE_OTHERS, 4, "a member votes for others despite an unexpired promise")                        \
        X(ACTIVE_REFUSES, 4, "the Active acknowledges the claims of other members")                          \
        X(CANDIDATE_YIELDS, 4, "a Candidate never yields")                                                   \
        X(ANY_CLASS, 4, "a member does not vote for a class worse than its own")                             \
        X(DOWN_TIMER, 4, "a vote does not delay the voter's own candidacy")                                  \
        X(PROMISED_WAITS, 5, "a promise to another member does not delay a candidacy")                       \
        X(PROBE, 5, "a member becomes a Candidate without probing first")                                    \
        X(STAND_ENDS, 6, "a Candidate that gets no lease keeps sending claims")                              \
        X(OWN_PROMISE, 7, "a claim does not bind the sender's own vote")                                     \
        X(ACK_BALLOT, 7, "acknowledgments of other ballots count")                                           \
        X(ACK_SENT, 7, "the lease starts when the acknowledgment is received")                               \
        X(MAJORITY, 7, "the newest acknowledgment from any member grants the lease")                         \
        X(DRIFT, 7, "the lease lasts D instead of D - e")                                                    \
        X(REMOVAL, 7, "no time is reserved for removing the VIP: R is 0")                                    \
        X(PREEMPT_MAJORITY, 8, "a better member preempts the Active without a majority")                     \
        X(PREEMPT_CHECK, 8, "the Active obeys PREEMPT without checking class and ballot")                    \
        X(YIELD_TELLS, 9, "a Candidate that yields does not send RESIGN")                                    \
        X(WAIT_REMOVED, 10, "RESIGN is sent before the kernel has removed the VIP")                          \
        X(HIGHER_ACTIVE, 10, "the Active ignores an Active with a higher ballot")                            \
        X(NOT_LISTED, 10, "a member that is no longer listed stays Active")                                  \
        X(RESIGN_BALLOT, 11, "RESIGN clears a promise to any ballot of its sender")                          \
        X(SUCCESSOR_FREE, 11, "the successor becomes a Candidate despite another promise")                   \
        X(GEN_EQUAL, 12, "votes count across generations of the list")                                       \
        X(FORGET_ACKS, 12, "acknowledgments are kept when the list changes")                                 \
        X(KEEP_PROMISE, 12, "a change of the list clears the promise")                                       \
        X(LEASE_CHECK, 13, "lease expiry is not checked, and the guard is not armed")                        \
        X(GAP, 14, "a late wake-up is treated like any other wake-up")                                       \
        X(ANNOUNCE, 15, "the VIP is announced although lease - R has passed")                                \
        X(TELL_GONE, 16, "the new list is not sent to lost machines")                                        \
        X(DROPPED, 16, "a member acts on its removal only once the new list is on disk")

#define VRRP_LEASE_RULE(name, rule, without) VRRP_LEASE_RULE_##name,
enum vrrp_lease_rule { VRRP_LEASE_RULES(VRRP_LEASE_RULE) VRRP_LEASE_N_RULES };

#ifdef VRRP_LEASE_SWITCHES
extern uint64_t vrrp_lease_rules_off; /* one bit per enum vrrp_lease_rule; defined by the test */
#define LEASE_RULE(name) (!(vrrp_lease_rules_off >> VRRP_LEASE_RULE_##name & 1))
#else
#define LEASE_RULE(name) true
#endif

#endif
