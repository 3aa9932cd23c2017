/* Rules of the state machine beyond the RFCs: classes of health, the delay of preemption, what is learned of
 * others and how far it is believed, floods, sleep, and priorities that change. */
#include "tests/unit/fsm_steps.h"

static void classes_and_priorities(void **state) {
        (void)state;
        for (unsigned p = 128; p < 255; p++) {
                assert_int_equal(vrrp_priority_advertised((uint8_t)p, VRRP_HEALTHY), p);
                for (int c = VRRP_HEALTHY; c <= VRRP_FAILED; c++)
                        assert_int_equal(vrrp_class_of_priority(200, vrrp_priority_advertised(
                                                                             (uint8_t)p, (enum vrrp_class)c)),
                                         c);
        }
        /* Whatever two healthy routers are set to, neither is taken for a degraded one, and each degraded
         * one is below the other. */
        for (unsigned p = VRRP_DEGRADED_MAX + 1; p < 255; p++)
                for (unsigned q = VRRP_DEGRADED_MAX + 1; q < 255; q++) {
                        assert_int_equal(vrrp_class_advertised((uint8_t)p, (uint8_t)q), VRRP_HEALTHY);
                        assert_int_equal(
                                vrrp_class_advertised((uint8_t)p,
                                                      vrrp_priority_advertised((uint8_t)q, VRRP_DEGRADED)),
                                VRRP_DEGRADED);
                }
        assert_int_equal(vrrp_priority_advertised(1, VRRP_DEGRADED), 2);
        assert_int_equal(vrrp_priority_advertised(250, VRRP_DEGRADED), 33);
        assert_int_equal(vrrp_class_of_priority(250, 125), VRRP_DEGRADED); /* of an older triarch */
        assert_int_equal(vrrp_class_of_priority(100, 50), VRRP_HEALTHY);
        assert_int_equal(vrrp_class_of_priority(100, 1), VRRP_FAILED);
}

static void backup_preempt_health_looks_at_the_class(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(&f, advert(50000, 130, A, smaller), "backup, down interval"); /* lower, healthy */
        expect(&f, advert(60000, 127, A, smaller), "backup, runs on");       /* degraded: timer runs */
        expect(&f, due(&f),
               "active, interval: advertise=192 claim (the active router has a worse health status)");
        f = backup(VRRP_PREEMPT_HEALTH);
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 1000, 96), "backup, shifted"); /* degraded myself */
        expect(&f, advert(60000, 65, A, smaller), "backup, down interval"); /* same class */
        expect(&f, advert(70000, 1, A, smaller), "backup, runs on");        /* failed: worse */
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 80000, 1), "backup, shifted");
        expect(&f, advert(90000, 1, A, smaller), "backup, down interval"); /* failed too */
}

static struct vrrp_fsm delaying(uint8_t priority) {
        return made((struct vrrp_fsm_params){
                .priority = priority, .interval_us = A, .preempt_delay_us = 1000000 });
}

static void preempt_delay_puts_up_with_a_lower_one(void **state) {
        struct vrrp_fsm f = delaying(192);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, advert(100000, 100, A, smaller), "backup, down interval"); /* until 1100000 */
        expect(&f, advert(1099999, 100, A, smaller), "backup, down interval");
        expect(&f, advert(1100000, 100, A, smaller), "backup, runs on"); /* on top of the delay */
        expect(&f, advert(1200000, 100, A, smaller), "backup, runs on"); /* it does not begin anew */
        expect(&f, due(&f), "active, interval: advertise=192 claim (the active router has a lower priority)");
}

static void preempt_delay_ends_with_a_higher_one(void **state) {
        struct vrrp_fsm f = delaying(192);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, advert(100000, 100, A, smaller), "backup, down interval");
        expect(&f, advert(1000000, 200, A, greater), "backup, down interval");
        expect(&f, advert(1200000, 100, A, smaller), "backup, down interval"); /* again a second */
        expect(&f, advert(2199999, 100, A, smaller), "backup, down interval");
        expect(&f, advert(2200000, 100, A, smaller), "backup, runs on");
}

static void preempt_delay_waits_for_nobody_else(void **state) {
        struct vrrp_fsm f = delaying(192);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, due(&f), "active, interval: advertise=192 claim (no advertisement from an active router)");
        f = delaying(192); /* nor when a worse one gives up */
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, advert(100000, 100, A, smaller), "backup, down interval");
        expect(&f, advert(200000, 0, A, smaller), "backup, skew");
        f = delaying(255);
        expect(&f, ev(VRRP_EV_START, 0),
               "active, interval: advertise=255 claim (started as the address owner (priority 255))");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, 10, 255),
               "backup, down interval: advertise=0 release (gave up the VIP)");
        expect(&f, advert(100000, 254, A, greater), "backup, runs on"); /* an owner does not wait */
}

static void learned_interval_is_capped(void **state) {
        struct vrrp_fsm_params p = { .priority = 192, .interval_us = A, .interval_max_us = 7 * A };
        struct vrrp_fsm f;

        (void)state;
        vrrp_fsm_init(&f, &p);
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, advert(0, 250, VRRP_INTERVAL_MAX_US, greater), "backup, learned down interval");
        assert_int_equal(f.active_interval_us, 7 * A);
        expect(&f, advert(0, 250, 0, greater), "backup, runs on"); /* 0 teaches nothing */
}

/* By default: twice the own, a second at least. What one forged packet can park us for is three of it and a
 * skew. */
static void learned_interval_is_bounded_by_default(void **state) {
        static const uint32_t own_us[] = { 10000, 100000, 500000, 1000000, VRRP_INTERVAL_MAX_US };

        (void)state;
        for (size_t i = 0; i < sizeof own_us / sizeof *own_us; i++) {
                struct vrrp_fsm_params p = { .priority = 192, .interval_us = own_us[i] };
                uint32_t twice = 2 * own_us[i];
                struct vrrp_fsm f;

                vrrp_fsm_init(&f, &p);
                expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
                expect(&f, advert(1, 250, VRRP_INTERVAL_MAX_US, greater),
                       own_us[i] < VRRP_INTERVAL_MAX_US ? "backup, learned down interval"
                                                        : "backup, down interval");
                assert_uint_in_range(f.active_interval_us, own_us[i],
                                     twice < SECOND                 ? SECOND
                                     : twice < VRRP_INTERVAL_MAX_US ? twice
                                                                    : VRRP_INTERVAL_MAX_US);
        }
}

/* An interval beyond the bound is believed of who answers; a forged one costs the bound and one question. */
static void backup_asks_an_active_with_a_long_interval(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS), g;

        (void)state;
        expect(&f, advert(50000, 200, 10 * SECOND, smaller), "backup, learned down interval");
        assert_int_equal(f.active_interval_us, SECOND);
        expect(&f, due(&f), "backup, interval: advertise=1");
        g = f;
        expect(&g, due(&g), "active, interval: advertise=192 claim (no advertisement from an active router)");

        f.interval_max_us = 10 * SECOND; /* of expect() alone: what is learned now */
        expect(&f, advert(f.deadline_us - 1000, 200, 10 * SECOND, smaller), "backup, learned down interval");
        f.interval_max_us = SECOND;
        expect(&f, advert(f.deadline_us - 1000, 200, 10 * SECOND, smaller), "backup, learned down interval");
        assert_int_equal(f.active_interval_us, 10 * SECOND);
        expect(&f, due(&f), "active, interval: advertise=192 claim (no advertisement from an active router)");
}

/* What was learned as Backup says nothing about the others once we were Active ourselves. */
static void give_up_forgets_the_learned_interval(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, advert(10000, 250, 200000, greater), "backup, learned down interval");
        expect(&f, due(&f), "active, interval: advertise=192 claim (no advertisement from an active router)");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, f.sent_us + 1, 192),
               "backup, down interval: advertise=0 release (gave up the VIP)");
}

static void init_resumes_as_active(void **state) {
        struct vrrp_fsm f = router(150, VRRP_PREEMPT_NEVER);

        (void)state;
        expect(&f, ev(VRRP_EV_RESUME, 5),
               "active, interval: advertise=150 claim (took over the VIP from another program on this node)");
        expect(&f, ev(VRRP_EV_RESUME, 6), "active, runs on");
        f = router(150, VRRP_PREEMPT_NEVER);
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, ev(VRRP_EV_RESUME, 6), "backup, runs on");
}

/* A flood of lower priorities is answered some times in an interval, not each time; one of priority 0 does
 * not hold back the periodic advertisement either. */
static void active_answers_no_flood(void **state) {
        (void)state;
        for (uint8_t priority = 0; priority < 192; priority += 191) {
                struct vrrp_fsm f = active(VRRP_PREEMPT_ALWAYS);
                struct vrrp_actions out;
                unsigned sent = 0;

                for (uint64_t t = SINCE; t < SINCE + A; t += A / 1000) {
                        struct vrrp_event e = advert(t, priority, A, greater);

                        vrrp_fsm_step(&f, &e, &out);
                        assert_int_equal(f.state, VRRP_ACTIVE);
                        assert_int_equal(out.v[out.n - 1], VRRP_ACT_ANNOUNCE);
                        sent += out.n == 2;
                        assert_true(f.deadline_us <= t + A);
                }
                assert_uint_in_range(sent, 4, 32);
                expect(&f, due(&f), "active, interval: advertise=192");
        }
}

static void active_that_slept_lost_the_role(void **state) {
        struct vrrp_fsm f = active(VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(&f, advert(f.deadline_us + 2 * A - 1, 191, A, smaller),
               "active, runs on: advertise=192 announce");
        expect(&f, advert(f.deadline_us + 2 * A, 191, A, smaller),
               "backup, down interval: release (woke up late, and another router had taken over)");
        f = active(VRRP_PREEMPT_ALWAYS); /* it will preempt, but after a full down interval */
        expect(&f, advert(SINCE + 5 * A, 191, A, smaller),
               "backup, down interval: release (woke up late, and another router had taken over)");
        expect(&f, due(&f), "active, interval: advertise=192 claim (the active router has a lower priority)");
        f = active(VRRP_PREEMPT_ALWAYS); /* nobody was heard: it goes on */
        expect(&f, ev(VRRP_EV_DEADLINE, 9000000), "active, interval: advertise=192");
        f = active(VRRP_PREEMPT_ALWAYS); /* a resignation is no owner */
        expect(&f, advert(SINCE + 5 * A, 0, A, smaller), "active, interval: advertise=192 announce");
}

static void active_priority_and_give_up(void **state) {
        struct vrrp_fsm f = active(VRRP_PREEMPT_HEALTH);

        (void)state;
        expect(&f, ev_prio(VRRP_EV_PRIORITY, SINCE + A / 2, 96), "active, runs on");
        expect(&f, due(&f), "active, interval: advertise=96");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, SINCE + 2 * A, 1),
               "backup, down interval: advertise=0 release (gave up the VIP)");
        expect(&f, due(&f), "active, interval: advertise=1 claim (no advertisement from an active router)");
}

static void priorities_that_are_refused(void **state) {
        struct vrrp_fsm f = active(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, ev_prio(VRRP_EV_PRIORITY, SINCE + A / 2, 255), "active, runs on");
        expect(&f, ev_prio(VRRP_EV_PRIORITY, SINCE + A / 2, 0), "active, runs on");
        expect(&f, due(&f), "active, interval: advertise=192");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, SINCE + 2 * A, 0),
               "backup, down interval: advertise=0 release (gave up the VIP)");
        assert_int_equal(f.prio, 192);
}

static void backup_priority_shifts_the_timer(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 200000, 64), "backup, shifted");
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 200000, 192), "backup, shifted");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, 200000, 64), "backup, shifted");          /* nothing to give up */
        expect(&f, ev_prio(VRRP_EV_PRIORITY, f.deadline_us - 1, 192), "backup, now"); /* not into the past */
        expect(&f, ev_prio(VRRP_EV_PRIORITY, f.deadline_us, 255), "backup, runs on");
        assert_int_equal(f.prio, 192);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(init_resumes_as_active),
                cmocka_unit_test(backup_asks_an_active_with_a_long_interval),
                cmocka_unit_test(backup_preempt_health_looks_at_the_class),
                cmocka_unit_test(preempt_delay_puts_up_with_a_lower_one),
                cmocka_unit_test(preempt_delay_ends_with_a_higher_one),
                cmocka_unit_test(preempt_delay_waits_for_nobody_else),
                cmocka_unit_test(active_answers_no_flood),
                cmocka_unit_test(active_that_slept_lost_the_role),
                cmocka_unit_test(active_priority_and_give_up),
                cmocka_unit_test(give_up_forgets_the_learned_interval),
                cmocka_unit_test(priorities_that_are_refused),
                cmocka_unit_test(backup_priority_shifts_the_timer),
                cmocka_unit_test(learned_interval_is_capped),
                cmocka_unit_test(learned_interval_is_bounded_by_default),
                cmocka_unit_test(classes_and_priorities),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
