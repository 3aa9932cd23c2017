/* The famous cases: who does what, in which order and why, compared as text. How long it may take is a bound
 * of the protocol's constants; a datagram takes 200 us, an add 60 us, a removal 40 us. */
#include "tests/sim/sim.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
        A = 100000,
        D = 3 * A,
        TAKEOVER = D + A, /* after the last claim that was heard: D, and a skew of A at most */
        HANDOVER = A / 10 /* a few datagrams and an add */
};

struct story {
        struct sim w;
        char *text;
        size_t size, told;
};

static struct story *begin(unsigned members, enum vrrp_preempt preempt) {
        const struct sim_setup setup = {
                .seed = 1,
                .members = members,
                .interval_us = A,
                .removal_us = VRRP_LEASE_REMOVAL_US,
                .add_us = 1000,
                .preempt = preempt,
                .exact = true,
        };
        struct story *s = calloc(1, sizeof *s);

        assert_non_null(s);
        sim_init(&s->w, &setup);
        s->w.story = open_memstream(&s->text, &s->size);
        s->w.story_level = 1;
        assert_non_null(s->w.story);
        for (unsigned i = 0; i < members; i++)
                sim_host_boot(&s->w, i);
        return s;
}

static void end(struct story *s) {
        fclose(s->w.story);
        free(s->text);
        free(s);
}

/* Until then, what has been told since the last call is this, but for the time before each line. */
static void expect(struct story *s, unsigned ms, const char *text) {
        char told[4096] = "", *to = told;

        sim_run(&s->w, SIM_MS(ms));
        fflush(s->w.story);
        for (const char *line = s->text + s->told, *end; (end = strchr(line, '\n')); line = end + 1) {
                line = strchr(line, ']') + 2;
                assert_true(to + (end - line) + 2 < told + sizeof told);
                to = mempcpy(to, line, (size_t)(end - line) + 1);
        }
        *to = '\0';
        assert_string_equal(told, text);
        s->told = s->size;
        assert_false(s->w.stop); /* nothing was violated */
}

/* When this was told last, in us. */
static uint64_t at(const struct story *s, const char *what) {
        const char *last = NULL;
        unsigned long long ms, us;

        for (const char *p = s->text; (p = strstr(p, what)); p++)
                last = p;
        if (!last)
                fail_msg("never told: %s", what);
        while (*last != '[')
                last--;
        assert_int_equal(sscanf(last, "[%llu.%llu]", &ms, &us), 2);
        return ms * 1000 + us;
}

static void within(const struct story *s, const char *from, const char *to, uint64_t most_us) {
        assert_uint_in_range(at(s, to), at(s, from), at(s, from) + most_us);
}

static void cut(struct story *s, unsigned i, bool hears, bool is_heard) {
        for (unsigned k = 0; k < SIM_NODES; k++) {
                s->w.net.cut[k][i] = !hears;
                s->w.net.cut[i][k] = !is_heard;
        }
}

/* Three that start together: D of silence, the skew of the best, a probe, a claim. */
#define STARTED                                                                                              \
        "n1 starts\n"                                                                                        \
        "n2 starts\n"                                                                                        \
        "n3 starts\n"
#define FIRST_OWNER                                                                                          \
        STARTED                                                                                              \
        "n1 backup -> candidate: no active member is reachable\n"                                            \
        "n1 candidate -> active: elected by a majority\n"                                                    \
        "n1 address on\n"
#define LEASE_LOST                                                                                           \
        "n1 active -> leaving: the lease could not be renewed\n"                                             \
        "n1 address off (guard)\n"                                                                           \
        "n1 leaving -> backup: the VIP was removed\n"                                                        \
        "n2 backup -> candidate: no active member is reachable\n"                                            \
        "n2 candidate -> active: elected by a majority\n"                                                    \
        "n2 address on\n"

static void power_loss_of_the_active(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_power_loss(&s->w, 0, SIM_MS(2500));
        expect(s, 5000,
               "n1 loses its power\n"
               "n1 address off\n"
               "n2 backup -> candidate: no active member is reachable\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n"
               "n1 starts\n"); /* and nothing moves back */
        within(s, "n1 loses its power", "n2 address on", TAKEOVER);
        end(s);
}

static void one_way_link_of_the_active(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        cut(s, 0, false, true);      /* it is heard, and hears nothing: it resigns before its lease ends */
        expect(s, 6000, LEASE_LOST); /* n1 goes on asking, and never stands */
        within(s, "n1 address off", "n2 address on", TAKEOVER);
        assert_int_equal(s->w.host[0].lease.state, VRRP_LEASE_BACKUP);
        assert_true(s->w.host[0].lease.counters.probes > 10);
        sim_heal(&s->w);
        expect(s, 8000, "");
        end(s);
}

static void backup_that_is_not_heard(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        cut(s, 1, true, false);
        expect(s, 8000, "");
        end(s);
}

static void active_cut_off(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        cut(s, 0, false, false);
        expect(s, 5000, LEASE_LOST);
        within(s, "n1 address off", "n2 address on", 2 * A);
        sim_heal(&s->w);
        expect(s, 9000, "");
        end(s);
}

/* The next n claims of the first member reach nobody; what comes after them does. */
static void lose_claims(struct story *s, unsigned n) {
        const struct sim_host *h = &s->w.host[0];

        sim_run(&s->w, sim_true(h, h->lease.send_us) - 1);
        cut(s, 0, false, false);
        for (; n > 0; n--)
                sim_run(&s->w, sim_true(h, h->lease.send_us) + 1);
        sim_heal(&s->w);
}

static void one_lost_claim(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        lose_claims(s, 1);
        expect(s, 4000, "");
        end(s);
}

static void two_lost_claims(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        lose_claims(s, 2); /* the next one would be acknowledged too late */
        expect(s, 4000, LEASE_LOST);
        within(s, "n1 address off", "n2 address on", 2 * A); /* it has said that it gives up */
        end(s);
}

/* The one that is left cannot win before the others vote again, and they do not know what they have promised.
 */
static void two_of_three_restart_at_once(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_power_loss(&s->w, 0, SIM_MS(2010));
        sim_host_power_loss(&s->w, 1, SIM_MS(2010));
        expect(s, 2010 + D / 1000,
               "n1 loses its power\n"
               "n1 address off\n"
               "n2 loses its power\n"
               "n1 starts\n"
               "n2 starts\n");
        sim_run(&s->w, SIM_MS(5000));
        assert_false(s->w.stop);
        within(s, "n2 starts", "address on", TAKEOVER + A);
        assert_int_equal(s->w.host[0].address + s->w.host[1].address + s->w.host[2].address, 1);
        end(s);
}

static void one_becomes_two_becomes_three(void **state) {
        struct story *s = begin(1, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000,
               "n1 starts\n"
               "n1 backup -> active: this node is the only member\n"
               "n1 address on\n");
        /* Started D before it is listed, a member can vote at once: the address stays where it is. */
        assert_int_equal(sim_members_create(&s->w), 1);
        sim_host_boot(&s->w, 1);
        expect(s, 2400, "n2 starts\n");
        assert_true(sim_members_add(&s->w, 1));
        expect(s, 2500, "list 2: 2 members\n");
        assert_int_equal(sim_members_create(&s->w), 2);
        sim_host_boot(&s->w, 2);
        assert_false(sim_members_add(&s->w, 2)); /* 1.1 D after both have adopted the list, not before */
        expect(s, 3000, "n3 starts\n");
        assert_true(sim_members_add(&s->w, 2));
        expect(s, 5000, "list 3: 3 members\n");
        for (unsigned i = 0; i < 3; i++)
                assert_int_equal(s->w.host[i].lease.p.list.gen, 3);
        assert_int_equal(s->w.host[0].lease.state, VRRP_LEASE_ACTIVE);
        end(s);
}

static void second_member_that_has_just_started(void **state) {
        struct story *s = begin(1, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000,
               "n1 starts\n"
               "n1 backup -> active: this node is the only member\n"
               "n1 address on\n");
        assert_int_equal(sim_members_create(&s->w), 1);
        sim_host_boot(&s->w, 1);
        assert_true(sim_members_add(&s->w, 1)); /* at once: of two, one is silent for D */
        expect(s, 5000,
               "n2 starts\n"
               "list 2: 2 members\n" LEASE_LOST);
        within(s, "n2 starts", "n2 address on", TAKEOVER + A);
        end(s);
}

static void three_become_two(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        assert_true(sim_members_shrink(&s->w, 2));
        expect(s, 4000, "list 2: 2 members\n");
        assert_true(sim_members_shrink(&s->w, 0)); /* the owner: what was promised to it runs out first */
        expect(s, 8000,
               "list 3: 1 members\n"
               "n1 active -> leaving: this node is no longer in the member list\n"
               "n1 address off\n"
               "n1 leaving -> backup: the VIP was removed\n"
               "n2 backup -> active: this node is the only member\n"
               "n2 address on\n");
        within(s, "n1 address off", "n2 address on", TAKEOVER);
        end(s);
}

static void sigterm_hands_over_without_waiting(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_stop(&s->w, 0, SIM_MS(3000));
        expect(s, 8000,
               "n1: SIGTERM\n"
               "n1 active -> leaving: stopped\n"
               "n1 address off\n"
               "n1 leaving -> backup: the VIP was removed\n"
               "n1 ends\n"
               "n2 backup -> candidate: named as successor\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n"
               "n1 starts\n"); /* preempt: health. The preferred node is no healthier */
        within(s, "n1: SIGTERM", "n2 address on", HANDOVER);
        end(s);
}

static void preferred_node_takes_it_back_where_told_to(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_power_loss(&s->w, 0, SIM_MS(3000));
        expect(s, 8000,
               "n1 loses its power\n"
               "n1 address off\n"
               "n2 backup -> candidate: no active member is reachable\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n"
               "n1 starts\n"
               "n2 active -> leaving: preempted by a member with better health or a higher priority\n"
               "n2 address off\n"
               "n2 leaving -> backup: the VIP was removed\n"
               "n1 backup -> candidate: named as successor\n"
               "n1 candidate -> active: elected by a majority\n"
               "n1 address on\n");
        within(s, "n2 address off", "n1 address on", HANDOVER);
        end(s);
}

static void class_falls(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_rank(&s->w, 0, VRRP_DEGRADED, 250);
        expect(s, 4000,
               "n1: class 1, priority 250\n"
               "n1 active -> leaving: preempted by a member with better health or a higher priority\n"
               "n1 address off\n"
               "n1 leaving -> backup: the VIP was removed\n"
               "n2 backup -> candidate: named as successor\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n");
        assert_true(at(s, "n1 address off") > at(s, "n1: class 1") + D); /* what lasts, not what flickers */
        within(s, "n1 address off", "n2 address on", HANDOVER);
        sim_host_rank(&s->w, 0, VRRP_HEALTHY, 250);
        expect(s, 8000, "n1: class 0, priority 250\n");
        end(s);
}

static void class_falls_to_failed(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_rank(&s->w, 0, VRRP_FAILED, 250);
        expect(s, 4000,
               "n1: class 2, priority 250\n"
               "n1 active -> leaving: the class changed\n"
               "n1 address off\n"
               "n1 leaving -> backup: the VIP was removed\n"
               "n2 backup -> candidate: named as successor\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n");
        within(s, "n1: class 2", "n2 address on", HANDOVER);
        end(s);
}

static void class_falls_everywhere(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        for (unsigned i = 0; i < 3; i++)
                sim_host_rank(&s->w, i, VRRP_DEGRADED, s->w.host[i].priority);
        expect(s, 8000,
               "n1: class 1, priority 250\n"
               "n2: class 1, priority 230\n"
               "n3: class 1, priority 210\n");
        end(s);
}

static void frozen_active(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_freeze(&s->w, 0, SIM_MS(5000));
        expect(s, 9000,
               "n1: SIGSTOP for 5000000 us\n"
               "n2 backup -> candidate: no active member is reachable\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n" /* two addresses until the kernel's lifetime ends */
               "n1 address off (lifetime)\n"
               "n1: SIGCONT\n"
               "n1 woke up late\n"
               "n1 active -> leaving: the lease could not be renewed\n"
               "n1 leaving -> backup: the VIP was removed\n");
        assert_int_equal(s->w.count.overlaps, 1);
        within(s, "n1: SIGSTOP", "n2 address on", TAKEOVER);
        within(s, "n1: SIGSTOP", "n1 address off", SIM_LIFETIME_S * 1000000 + SIM_LIFETIME_SLACK_US);
        end(s);
}

static void stuck_loop_of_the_active(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(s, 2000, FIRST_OWNER);
        sim_host_stick(&s->w, 0, SIM_MS(1000));
        expect(s, 9000,
               "n1: the loop is stuck for 1000000 us\n"
               "n1 address off (guard)\n"
               "n2 backup -> candidate: no active member is reachable\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n"
               "n1 woke up late\n"
               "n1 active -> leaving: the lease could not be renewed\n"
               "n1 leaving -> backup: the VIP was removed\n");
        assert_int_equal(s->w.count.overlaps, 0);
        within(s, "n1: the loop is stuck", "n2 address on", TAKEOVER);
        end(s);
}

static void kernel_refuses_the_address(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        s->w.host[0].failing_adds = 1;
        expect(s, 5000,
               STARTED "n1 backup -> candidate: no active member is reachable\n"
                       "n1 candidate -> active: elected by a majority\n"
                       "n1 active -> leaving: failed to add the VIP to the interface\n"
                       "n1 leaving -> backup: the VIP was removed\n"
                       "n2 backup -> candidate: named as successor\n"
                       "n2 candidate -> active: elected by a majority\n"
                       "n2 address on\n");
        within(s, "n1 candidate -> active", "n2 address on", HANDOVER);
        end(s);
}

/* Somebody has listened to the Active, and repeats it to a member that knows nothing yet. */
static void claims_replayed_at_a_member_that_has_just_started(void **state) {
        struct story *s = begin(3, VRRP_PREEMPT_HEALTH);

        (void)state;
        s->w.net.replaying = true;
        expect(s, 1900, FIRST_OWNER);
        sim_host_power_loss(&s->w, 0, VRRP_NEVER);
        sim_host_power_loss(&s->w, 2, SIM_MS(2000));
        for (unsigned ms = 2001; ms < 3400; ms += 2)
                sim_at(&s->w, SIM_MS(ms), SIM_REPLAY, 0, 0, 0);
        expect(s, 5000,
               "n1 loses its power\n"
               "n1 address off\n"
               "n3 loses its power\n"
               "n3 starts\n"
               "n2 backup -> candidate: no active member is reachable\n"
               "n2 candidate -> active: elected by a majority\n"
               "n2 address on\n");
        assert_true(s->w.count.replays_to_new > 100);
        within(s, "n3 starts", "n2 address on", TAKEOVER); /* as without the replays */
        end(s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(power_loss_of_the_active),
                cmocka_unit_test(one_way_link_of_the_active),
                cmocka_unit_test(backup_that_is_not_heard),
                cmocka_unit_test(active_cut_off),
                cmocka_unit_test(one_lost_claim),
                cmocka_unit_test(two_lost_claims),
                cmocka_unit_test(two_of_three_restart_at_once),
                cmocka_unit_test(one_becomes_two_becomes_three),
                cmocka_unit_test(second_member_that_has_just_started),
                cmocka_unit_test(three_become_two),
                cmocka_unit_test(sigterm_hands_over_without_waiting),
                cmocka_unit_test(preferred_node_takes_it_back_where_told_to),
                cmocka_unit_test(class_falls),
                cmocka_unit_test(class_falls_to_failed),
                cmocka_unit_test(class_falls_everywhere),
                cmocka_unit_test(frozen_active),
                cmocka_unit_test(stuck_loop_of_the_active),
                cmocka_unit_test(kernel_refuses_the_address),
                cmocka_unit_test(claims_replayed_at_a_member_that_has_just_started),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
