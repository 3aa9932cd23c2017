/* Standing, the lease and giving up (lease rules 1, 5 to 7, 9, 10, 13 to 15) as steps. */
#include "tests/unit/lease_node.h"

#include <errno.h>

/* For active(): the address has to be gone. */
enum { LEASE_ENDS = VACANT + D - E - R };

/* Rule 5. */
static void asks_before_it_stands(void **state) {
        struct vrrp_lease l = backup();
        uint64_t t;

        (void)state;
        expect(&l, EV(TIMER, l.deadline_us - 1), "backup:");
        expect(&l, DUE(l), "backup: PROBE k1");
        expect(&l, DUE(l), "backup: PROBE k2");
        t = l.deadline_us;
        expect(&l, DUE(l), "backup: PROBE k3");
        expect(&l, MSG(t + 100, YES, 1, .k = 1), "backup:");                  /* too old */
        expect(&l, MSG(t + 100, YES, 1, .k = 3, .preempt = true), "backup:"); /* another question */
        expect(&l, MSG(t + 100, YES, 9, .k = 3), "backup:");                  /* not listed */
        expect(&l, MSG(t + 100, YES, 1, .k = 4), "backup:");                  /* not asked yet */
        expect(&l, MSG(t + 100, YES, 3, .k = 2), "candidate: CLAIM b1/2 k1 (no active member is reachable)");
        assert_int_equal(l.counters.probes, 3);
}

static void asks_nothing_while_promised(void **state) {
        struct vrrp_lease l = follower();
        uint64_t t;

        (void)state;
        expect(&l, EV(TIMER, VACANT + D), "backup:");
        t = l.deadline_us;
        expect(&l, DUE(l), "backup: PROBE k1");
        expect(&l, MSG(t, CLAIM, 1, .ballot = BALLOT(9, 1), .k = 4), "backup: ACK>1 b9/1 k4");
        expect(&l, MSG(t, YES, 3, .k = 1), "backup:"); /* the promise came between */
}

/* Rule 5: the majority of five is three, ourselves included. */
static void a_majority_must_answer(void **state) {
        struct vrrp_lease_params p = params(5);
        struct vrrp_lease l = started(&p);

        (void)state;
        expect(&l, EV(TIMER, VACANT), "backup: PROBE k1");
        expect(&l, MSG(VACANT, YES, 1, .k = 1), "backup:");
        expect(&l, MSG(VACANT, YES, 1, .k = 1), "backup:");
        expect(&l, MSG(VACANT, YES, 5, .k = 1), "candidate: CLAIM b1/2 k1 (no active member is reachable)");
}

/* Rules 5 and 7: a list of one needs nobody, and still is renewed. */
static void alone(void **state) {
        struct vrrp_lease_params p = params(3);
        struct vrrp_lease l;

        (void)state;
        p.list = members(1, 2);
        p.list.n = 1, p.list.v[0].id = 2;
        l = started(&p);
        expect(&l, EV(TIMER, VACANT), "active: ADD (this node is the only member)");
        expect(&l, EV(ADDED, VACANT + 5), "active: ANNOUNCE");
        expect(&l, DUE(l), "active:");
        expect(&l, EV(STOP, VACANT + A + 1000), "leaving idle by k3: REMOVE (shutting down)");
        expect(&l, EV(REMOVED, VACANT + A + 2000), "backup idle: (the VIP was removed)");
}

/* Rule 7. */
static void only_member_keeps_the_vip_until_a_second_is_listed(void **state) {
        struct vrrp_lease_params p = params(3);
        const struct vrrp_list two = members(2, 2);
        struct vrrp_lease l;

        (void)state;
        p.list = members(1, 2);
        p.list.n = 1, p.list.v[0].id = 2;
        l = started(&p);
        step(&l, &EV(TIMER, VACANT));
        expect(&l, EV(ADDED, VACANT + 2 * D), "active: ANNOUNCE");
        expect(&l, EV(GAP, VACANT + 4 * D, .on = true), "active:");
        expect(&l, EV(GAP, VACANT + 20 * D), "active: ADD"); /* valid_lft has expired */
        expect(&l, EV(ADDED, VACANT + 20 * D), "active: ANNOUNCE");
        step(&l, &EV(LIST, VACANT + 22 * D, .list = &two));
        assert_int_equal(l.state, VRRP_LEASE_ACTIVE);
        assert_int_equal(l.guard_us, VACANT + 23 * D - E - R);
        expect(&l, EV(TIMER, l.guard_us), "leaving idle by k6: REMOVE (the lease could not be renewed)");
}

/* Rule 6. */
static void claims_until_d_has_passed(void **state) {
        struct vrrp_lease l = candidate_of(3);
        uint64_t t;

        (void)state;
        expect(&l, EV(TIMER, l.deadline_us - 1), "candidate:");
        expect(&l, DUE(l), "candidate: CLAIM b1/2 k2");
        while (l.deadline_us < VACANT + D)
                step(&l, &DUE(l));
        assert_true(l.k > 3); /* several in D */
        assert_int_equal(l.deadline_us, VACANT + D);
        expect(&l, DUE(l), "backup: RESIGN b1/2 (the election timed out without a majority)");
        assert_uint_in_range(l.deadline_us, VACANT + D + 1,
                             VACANT + D + 2 * A); /* a skew and a random wait */
        assert_int_equal(l.promise.src, 0);
        t = l.deadline_us;
        expect(&l, DUE(l), "backup: PROBE k2");
        expect(&l, MSG(t + 1, YES, 1, .k = 2), "candidate: CLAIM b2/2 k1 (no active member is reachable)");
        assert_int_equal(l.ballot.count, 2);
}

/* Rule 6: every message heard raises num. */
static void stands_above_all_it_heard(void **state) {
        struct vrrp_lease l = backup();

        (void)state;
        step(&l, &MSG(2000, ACK, 9, .ballot = BALLOT(41, 9), .k = 1));
        step(&l, &EV(TIMER, VACANT));
        expect(&l, MSG(VACANT, YES, 1, .k = 1), "candidate: CLAIM b42/2 k1 (no active member is reachable)");
}

/* Rule 7: lease = the M-th newest acknowledged sending time + D - e. */
static void a_majority_makes_the_lease(void **state) {
        struct vrrp_lease l = candidate_of(3);
        uint64_t second = l.deadline_us, t = second + 5000;

        (void)state;
        step(&l, &DUE(l));
        expect(&l, MSG(t, ACK, 1, .ballot = BALLOT(1, 2), .k = 1),
               "active by k1: ADD CLAIM b1/2 k3 active (elected by a majority)");
        assert_int_equal(l.lease_us, VACANT + D - E);
        assert_int_equal(l.promise.src, 2);
        assert_int_equal(l.promise.until_us, t + D);
        expect(&l, EV(ADDED, t + 1000), "active by k1: ANNOUNCE");
        expect(&l, MSG(t + 1000, ACK, 3, .ballot = BALLOT(1, 2), .k = 2), "active by k2:");
        assert_int_equal(l.lease_us, second + D - E);
        expect(&l, MSG(t + 1000, ACK, 3, .ballot = BALLOT(1, 2), .k = 1), "active by k2:");
        expect(&l, DUE(l), "active by k2: CLAIM b1/2 k4 active");
        expect(&l, MSG(t + A + 1000, ACK, 1, .ballot = BALLOT(1, 2), .k = 4), "active by k4:");
        assert_int_equal(l.counters.elections, 1);
        assert_int_equal(l.counters.acks, 4);
}

/* Rule 7: groups that are elected at different times claim together, and then every A. */
static void groups_claim_together(void **state) {
        struct vrrp_lease first = candidate_of(3), second = candidate_of(3);
        uint64_t t;

        (void)state;
        step(&first, &MSG(VACANT + 100, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        step(&second, &MSG(VACANT + A / 5, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        t = first.deadline_us;
        assert_int_equal(second.deadline_us, t);
        expect(&second, EV(TIMER, t + 3000), "active by k1: CLAIM b1/2 k3 active");
        assert_int_equal(second.deadline_us, t + A);
}

static void five_need_three(void **state) {
        struct vrrp_lease l = candidate_of(5);
        uint64_t t;

        (void)state;
        step(&l, &DUE(l));
        t = l.deadline_us + 1000;
        step(&l, &DUE(l));
        expect(&l, MSG(t, ACK, 1, .ballot = BALLOT(1, 2), .k = 3), "candidate:");
        expect(&l, MSG(t, ACK, 1, .ballot = BALLOT(1, 2), .k = 2), "candidate:"); /* the same one */
        expect(&l, MSG(t, ACK, 4, .ballot = BALLOT(1, 2), .k = 2),
               "active by k2: ADD CLAIM b1/2 k4 active (elected by a majority)");
}

/* Rule 7: an ACK counts if ballot and generation are ours and k was sent. */
static void what_does_not_count(void **state) {
        struct vrrp_lease l = candidate_of(3);
        struct vrrp_ballot other[] = {
                { 2, 2, BOOT, 1 }, { 1, 3, BOOT, 1 }, { 1, 2, 78, 1 }, { 1, 2, BOOT, 2 }
        };

        (void)state;
        for (size_t i = 0; i < 4; i++)
                expect(&l, MSG(VACANT, ACK, 1, .ballot = other[i], .k = 1), "candidate:");
        expect(&l, MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 0), "candidate:");
        expect(&l, MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 2), "candidate:");
        expect(&l, MSG(VACANT, ACK, 9, .ballot = BALLOT(1, 2), .k = 1), "candidate:");
        expect(&l, MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 1, .gen = 2), "candidate: NACK>1 list 1");
        assert_int_equal(l.lease_us, 0);
}

/* Rule 7: no address when the lease would end before it is there. */
static void too_late_for_an_add(void **state) {
        const uint64_t late = VACANT + D - E - R - ADD;
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        while (l.deadline_us < late)
                step(&l, &DUE(l));
        expect(&l, MSG(late, ACK, 1, .ballot = BALLOT(1, 2), .k = 1), "candidate:");
        expect(&l, MSG(late, ACK, 1, .ballot = BALLOT(1, 2), .k = 2),
               "active by k2: ADD CLAIM b1/2 k13 active (elected by a majority)");
}

/* Rules 4 and 9. */
static void a_candidate_yields_to_the_better(void **state) {
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        expect(&l, MSG(VACANT + 10000, CLAIM, 1, .ballot = BALLOT(1, 1), .k = 1),
               "candidate:"); /* lower id */
        expect(&l, MSG(VACANT + 10000, PROBE, 1, .k = 1), "candidate:");
        expect(&l, MSG(VACANT + 10000, PROBE, 3, .k = 1), "candidate: YES>3 k1");
        expect(&l, MSG(VACANT + 10000, CLAIM, 3, .ballot = BALLOT(1, 3), .k = 1),
               "backup: RESIGN b1/2 ACK>3 b1/3 k1 (a member with a higher rank is a candidate)");
        assert_int_equal(l.lease_us, 0);
        expect(&l, MSG(VACANT + 10001, ACK, 1, .ballot = BALLOT(1, 2), .k = 1), "backup:");
}

static void a_candidate_yields_to_an_active(void **state) {
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        expect(&l, MSG(VACANT + 10000, CLAIM, 1, .ballot = BALLOT(1, 1), .k = 9, .active = true),
               "backup: RESIGN b1/2 ACK>1 b1/1 k9 (another member is active)");
        assert_int_equal(l.active_id, 1);
}

/* Rules 10 and 13: the check comes before whatever the event says, even an acknowledgement. */
static void the_lease_runs_out(void **state) {
        struct vrrp_lease l = active();

        (void)state;
        expect(&l, DUE(l), "active by k1: CLAIM b1/2 k3 active");
        expect(&l, DUE(l), "active by k1: CLAIM b1/2 k4 active");
        assert_int_equal(l.deadline_us, LEASE_ENDS);
        expect(&l, MSG(LEASE_ENDS, ACK, 1, .ballot = BALLOT(1, 2), .k = 4),
               "leaving idle by k1: REMOVE (the lease could not be renewed)");
        assert_int_equal(l.counters.expired, 1);
        assert_int_equal(l.promise.src, 2); /* rule 10: until the address is gone */
        expect(&l, EV(TIMER, LEASE_ENDS + 1), "leaving idle by k1:");
        expect(&l, EV(REMOVED, LEASE_ENDS + 2), "backup: RESIGN b1/2 (the VIP was removed)");
        assert_int_equal(l.promise.src, 0);
}

/* Rule 10: waits for the kernel's answer, also of a pending add. */
static void gives_up_while_adding(void **state) {
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        step(&l, &MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        expect(&l, EV(GIVE_UP, VACANT + 1000, .reason = "moved"), "leaving idle by k1: REMOVE (moved)");
        expect(&l, EV(ADDED, VACANT + 2000), "leaving idle by k1:");
        expect(&l, EV(GIVE_UP, VACANT + 2000), "leaving idle by k1:");
        expect(&l, EV(REMOVED, VACANT + 3000), "backup: RESIGN b1/2 to 1 (the VIP was removed)");
}

static void the_kernel_refuses_the_address(void **state) {
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        step(&l, &MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        expect(&l, EV(ADDED, VACANT + 2000, .error = -EPERM),
               "leaving idle by k1: REMOVE (failed to add the VIP to the interface)");
}

/* Rule 10: who is named. Member 3 is heard too; higher id of equals. */
static void names_a_successor(void **state) {
        static const struct {
                uint64_t asked;
                struct vrrp_rank one, three;
                uint64_t named;
        } cases[] = {
                { 0, { VRRP_HEALTHY, 128, 1 }, { VRRP_HEALTHY, 128, 3 }, 3 },
                { 0, { VRRP_HEALTHY, 210, 1 }, { VRRP_HEALTHY, 128, 3 }, 1 },
                { 0, { VRRP_FAILED, 250, 1 }, { VRRP_DEGRADED, 128, 3 }, 3 },
                { 1, { VRRP_FAILED, 250, 1 }, { VRRP_DEGRADED, 128, 3 }, 1 },
                { 9, { VRRP_HEALTHY, 128, 1 }, { VRRP_DEGRADED, 128, 3 }, 1 },
                { 2, { VRRP_HEALTHY, 128, 1 }, { VRRP_DEGRADED, 128, 3 }, 1 },
                { VRRP_LEASE_NO_SUCC, { VRRP_HEALTHY, 128, 1 }, { VRRP_HEALTHY, 128, 3 }, 0 },
        };

        (void)state;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                struct vrrp_lease l = active();

                step(&l, &MSG(VACANT + 1000, YES, 1, .rank = cases[i].one));
                step(&l, &MSG(VACANT + 1000, YES, 3, .rank = cases[i].three));
                step(&l, &EV(GIVE_UP, VACANT + 2000, .succ = cases[i].asked));
                assert_int_equal(l.succ, cases[i].named);
        }
}

static void names_nobody_who_cannot_stand(void **state) {
        struct vrrp_lease l = active();

        (void)state;
        step(&l, &MSG(VACANT + 1000, YES, 1, .standby = true));
        step(&l, &MSG(VACANT + 1000, YES, 3, .gen = 2));
        expect(&l, EV(STANDBY, VACANT + 2000, .on = true), "leaving idle by k1: REMOVE (in standby)");
        expect(&l, EV(REMOVED, VACANT + 3000), "backup idle: RESIGN b1/2 standby (the VIP was removed)");
        expect(&l, EV(STANDBY, VACANT + D), "backup: PROBE k2"); /* off again */

        l = active();
        for (uint64_t t = VACANT + A; t <= VACANT + D; t += A) {
                step(&l, &EV(TIMER, t));
                step(&l, &MSG(t, ACK, 3, .ballot = BALLOT(1, 2), .k = l.k));
        }
        step(&l, &MSG(VACANT + 3 * A, YES, 3, .standby = true)); /* and member 1 was not heard for D */
        step(&l, &EV(GIVE_UP, VACANT + 3 * A));
        assert_int_equal(l.succ, 0);
}

/* Rule 10: the others go first, the named one above all. */
static void waits_after_giving_up(void **state) {
        struct vrrp_lease l = active();

        (void)state;
        step(&l, &EV(GIVE_UP, VACANT + 2000, .succ = VRRP_LEASE_NO_SUCC));
        expect(&l, EV(REMOVED, VACANT + 3000), "backup: RESIGN b1/2 (the VIP was removed)");
        assert_uint_in_range(l.deadline_us, VACANT + 3000 + A, VACANT + 3000 + D);
        l = active();
        step(&l, &EV(GIVE_UP, VACANT + 2000));
        expect(&l, EV(REMOVED, VACANT + 3000), "backup: RESIGN b1/2 to 1 (the VIP was removed)");
        assert_uint_in_range(l.deadline_us, VACANT + 3000 + A, VACANT + 3000 + D);
}

static void the_link_goes(void **state) {
        struct vrrp_lease l = active(), c = candidate_of(3);

        (void)state;
        expect(&l, EV(LINK, VACANT + 2000), "leaving idle by k1: REMOVE (the link is down)");
        expect(&l, EV(REMOVED, VACANT + 2500), "backup idle: RESIGN b1/2 to 1 (the VIP was removed)");
        expect(&l, EV(LINK, VACANT + D, .on = true), "backup: PROBE k2");
        expect(&c, EV(LINK, VACANT + 2000), "backup idle: RESIGN b1/2 (the link is down)");
}

/* Rule 10: an ACTIVE claim of a higher ballot. */
static void hears_a_later_active(void **state) {
        struct vrrp_lease l = active(), later = active();

        (void)state;
        later.ballot.num = 2;
        expect(&later, MSG(VACANT + 10000, CLAIM, 3, .ballot = BALLOT(1, 3), .k = 1, .active = true),
               "active by k1:");
        expect(&l, MSG(VACANT + 10000, CLAIM, 3, .ballot = BALLOT(1, 3), .k = 1, .active = true),
               "active by k1:");
        expect(&l, MSG(VACANT + 10000, CLAIM, 3, .ballot = BALLOT(2, 3), .k = 1), "active by k1:");
        expect(&l, MSG(VACANT + 10000, CLAIM, 3, .ballot = BALLOT(2, 3), .k = 1, .active = true),
               "leaving idle by k1: REMOVE (another member won a later election)");
}

/* A failed Active leaves only if somebody better was heard: the address must be somewhere. */
static void the_active_fails(void **state) {
        const struct vrrp_rank failed = { VRRP_FAILED, 128, 0 }, degraded = { VRRP_DEGRADED, 128, 0 };
        struct vrrp_lease l = active();

        (void)state;
        expect(&l, EV(RANK, VACANT + 2000, .rank = degraded), "active by k1:");
        step(&l, &MSG(VACANT + 2000, YES, 1, .rank = { VRRP_FAILED, 250, 1 }));
        expect(&l, EV(RANK, VACANT + 3000, .rank = failed), "active by k1:");
        step(&l, &EV(RANK, VACANT + 3000, .rank = degraded));
        step(&l, &MSG(VACANT + 3000, YES, 3, .rank = { VRRP_DEGRADED, 1, 3 }));
        expect(&l, EV(RANK, VACANT + 4000, .rank = failed, .reason = "the API server refuses"),
               "leaving idle by k1: REMOVE (the API server refuses)");
        assert_int_equal(l.succ, 3);
}

/* Rules 13 and 15: no announcement after lease - R. */
static void the_add_takes_too_long(void **state) {
        struct vrrp_lease l = candidate_of(3);

        (void)state;
        step(&l, &MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        step(&l, &EV(TIMER, VACANT + A));
        expect(&l, EV(ADDED, LEASE_ENDS), "leaving idle by k1: REMOVE (the lease could not be renewed)");
}

/* Rule 14. */
static void wakes_up_late(void **state) {
        struct vrrp_lease l = active(), b = follower(), x = active(), c = candidate_of(3);
        uint64_t t;

        (void)state;
        expect(&l, EV(GAP, VACANT + 2 * A + A / 2, .on = true), "active by k1: CLAIM b1/2 k3 active");
        expect(&l, EV(GAP, VACANT + 2 * A + A / 2 + 1, .on = false), "active by k1: ADD");
        expect(&l, EV(GAP, VACANT + 2 * A + A / 2 + 1, .on = false),
               "active by k1:"); /* the add is on its way */
        expect(&l, EV(ADDED, VACANT + 2 * A + A / 2 + 2), "active by k1: ANNOUNCE");

        expect(&x, EV(GAP, LEASE_ENDS, .on = true),
               "leaving idle by k1: REMOVE (the lease could not be renewed)");

        t = b.deadline_us;
        expect(&b, EV(GAP, t, .on = false), "backup:"); /* asks nothing yet: the Active may just be unheard */
        assert_true(b.deadline_us > t + A);
        expect(&b, EV(GAP, t + 1000, .on = true), "backup idle overdue: REMOVE");
        expect(&b, EV(GAP, t + 1000, .on = true), "backup idle overdue:");
        expect(&b, EV(REMOVED, t + 2000), "backup:");

        expect(&c, EV(GAP, VACANT + 1000, .on = true), "candidate overdue: REMOVE");
        expect(&c, MSG(VACANT + 2000, ACK, 1, .ballot = BALLOT(1, 2), .k = 1), "candidate overdue:");
        expect(&c, EV(REMOVED, VACANT + 3000), "candidate:");
        expect(&c, DUE(c), "active by k1: CLAIM b1/2 k2 ADD CLAIM b1/2 k3 active (elected by a majority)");
}

/* Rule 1: after a suspend. */
static void starts_again(void **state) {
        struct vrrp_lease l = active(), b = follower();
        uint64_t t;

        (void)state;
        expect(&l, EV(START, VACANT + A, .boot = 78), "backup idle overdue: REMOVE (started)");
        assert_int_equal(l.promise.src, 0);
        assert_uint_in_range(l.silent_us, VACANT + A + D + 1, VACANT + A + D + E);
        expect(&l, EV(REMOVED, VACANT + A + 1000), "backup:");
        t = l.deadline_us;
        assert_true(t > l.silent_us);
        expect(&l, DUE(l), "backup: PROBE k1");
        expect(&l, MSG(t, YES, 1, .k = 1), "candidate: CLAIM b1/2 k1 (no active member is reachable)");
        assert_int_equal(l.ballot.boot, 78);
        expect(&b, EV(START, VACANT + A, .boot = 78), "backup: (started)");
        assert_int_equal(b.active_id, 0);

        l = active();
        step(&l, &EV(GIVE_UP, VACANT + 2000));
        expect(&l, EV(START, VACANT + 3000, .boot = 78),
               "backup idle overdue: (started)"); /* removed only once */
        expect(&l, EV(REMOVED, VACANT + 4000), "backup:");
}

/* A suspended Active whose lease is over when it starts again removes once. */
static void starts_again_too_late(void **state) {
        struct vrrp_lease l = active();

        (void)state;
        expect(&l, EV(START, VACANT + 9 * D, .boot = 78), "backup idle overdue: REMOVE (started)");
}

static void stops(void **state) {
        struct vrrp_lease l = active(), b = follower();

        (void)state;
        expect(&l, EV(STOP, VACANT + 2000), "leaving idle by k1: REMOVE (shutting down)");
        expect(&l, EV(REMOVED, VACANT + 3000), "backup idle: RESIGN b1/2 to 1 (the VIP was removed)");
        expect(&l, MSG(VACANT + 4 * A, CLAIM, 1, .ballot = BALLOT(2, 1), .k = 1), "backup idle:");
        expect(&b, EV(STOP, VACANT + 2000), "backup idle:");
        expect(&b, MSG(VACANT + 2000, PROBE, 1, .k = 1), "backup idle:");
        expect(&b, EV(TIMER, VACANT + 9 * D), "backup idle:");
}

static void a_witness_never_stands(void **state) {
        struct vrrp_lease_params p = params(3);
        struct vrrp_lease l;

        (void)state;
        p.list.v[1].witness = true;
        l = started(&p);
        expect(&l, EV(TIMER, VACANT), "backup idle:");
        expect(&l, MSG(VACANT, CLAIM, 1, .ballot = BALLOT(9, 1), .k = 1),
               "backup idle: ACK>1 b9/1 k1 standby");
        expect(&l, MSG(VACANT, RESIGN, 1, .ballot = BALLOT(9, 1), .succ = 2), "backup idle:");
        p = params(3), p.witness = true;
        l = started(&p);
        expect(&l, EV(TIMER, VACANT), "backup idle:");
        p = params(3), p.list.v[0].witness = true; /* nor is it named */
        l = started(&p);
        step(&l, &MSG(VACANT, YES, 1));
        step(&l, &EV(TIMER, VACANT));
        step(&l, &MSG(VACANT, YES, 1, .k = 1));
        step(&l, &MSG(VACANT, ACK, 1, .ballot = BALLOT(1, 2), .k = 1));
        step(&l, &EV(GIVE_UP, VACANT, .succ = 1));
        expect(&l, EV(REMOVED, VACANT), "backup: RESIGN b1/2 (the VIP was removed)");
}

static const struct CMUnitTest tests[] = {
        cmocka_unit_test(asks_before_it_stands),
        cmocka_unit_test(asks_nothing_while_promised),
        cmocka_unit_test(a_majority_must_answer),
        cmocka_unit_test(alone),
        cmocka_unit_test(only_member_keeps_the_vip_until_a_second_is_listed),
        cmocka_unit_test(claims_until_d_has_passed),
        cmocka_unit_test(stands_above_all_it_heard),
        cmocka_unit_test(a_majority_makes_the_lease),
        cmocka_unit_test(groups_claim_together),
        cmocka_unit_test(five_need_three),
        cmocka_unit_test(what_does_not_count),
        cmocka_unit_test(too_late_for_an_add),
        cmocka_unit_test(a_candidate_yields_to_the_better),
        cmocka_unit_test(a_candidate_yields_to_an_active),
        cmocka_unit_test(the_lease_runs_out),
        cmocka_unit_test(gives_up_while_adding),
        cmocka_unit_test(the_kernel_refuses_the_address),
        cmocka_unit_test(names_a_successor),
        cmocka_unit_test(names_nobody_who_cannot_stand),
        cmocka_unit_test(waits_after_giving_up),
        cmocka_unit_test(the_link_goes),
        cmocka_unit_test(hears_a_later_active),
        cmocka_unit_test(the_active_fails),
        cmocka_unit_test(the_add_takes_too_long),
        cmocka_unit_test(wakes_up_late),
        cmocka_unit_test(starts_again),
        cmocka_unit_test(starts_again_too_late),
        cmocka_unit_test(stops),
        cmocka_unit_test(a_witness_never_stands),
};

int main(void) {
        return cmocka_run_group_tests(tests, NULL, NULL);
}
