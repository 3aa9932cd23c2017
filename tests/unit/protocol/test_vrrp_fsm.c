/* The state machine as the RFCs have it: each row of RFC 9568's table (section 6.4), its errata, and what RFC
 * 3768 does otherwise. */
#include "tests/unit/fsm_steps.h"

/* The table of RFC 9568 section 6.4, row by row, each with its guard just met and just not met. The Backup
 * hears half an interval after its start, the Active after its last advertisement; the time of a timer that
 * fires counts from when it is due. */
static const struct row {
        const char *name;
        enum vrrp_state from;
        uint8_t priority;
        enum vrrp_preempt preempt;
        struct vrrp_event ev;
        const char *trace;
} rows[] = {
#define ADVERT_AT(t, p, i, ...)                                                                              \
        {                                                                                                    \
                VRRP_EV_ADVERT, t, p, i, {                                                                   \
                        __VA_ARGS__                                                                          \
                }                                                                                            \
        }
#define DUE         0
#define JUST_BEFORE UINT64_MAX
#define SMALLER     10, 0, 0, 4
#define GREATER     10, 0, 1, 1
        { "Initialize, Startup, priority 255",
          VRRP_INIT,
          255,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_START, 0, 0, 0, { 0 } },
          "active, interval: advertise=255 claim (started as the address owner (priority 255))" },
        { "Initialize, Startup, priority < 255",
          VRRP_INIT,
          254,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_START, 0, 0, 0, { 0 } },
          "backup, down interval (started)" },
        { "Initialize, anything else", VRRP_INIT, 192, VRRP_PREEMPT_ALWAYS, ADVERT_AT(0, 255, A, GREATER),
          "initialize, off" },
        { "Backup, Shutdown",
          VRRP_BACKUP,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_STOP, 50000, 0, 0, { 0 } },
          "initialize, off (stopped)" },
        { "Backup, Active_Down_Timer fires",
          VRRP_BACKUP,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_DEADLINE, DUE, 0, 0, { 0 } },
          "active, interval: advertise=192 claim (no advertisement from an active router)" },
        { "Backup, Active_Down_Timer has not fired",
          VRRP_BACKUP,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_DEADLINE, JUST_BEFORE, 0, 0, { 0 } },
          "backup, runs on" },
        { "Backup, advert of priority 0", VRRP_BACKUP, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(A / 2, 0, 200000, SMALLER), "backup, skew" },
        { "Backup, advert, Preempt_Mode false, lower", VRRP_BACKUP, 192, VRRP_PREEMPT_NEVER,
          ADVERT_AT(A / 2, 100, 200000, SMALLER), "backup, learned down interval" },
        { "Backup, advert, Preempt_Mode false, of a degraded one", VRRP_BACKUP, 192, VRRP_PREEMPT_NEVER,
          ADVERT_AT(A / 2, VRRP_DEGRADED_MAX, 200000, SMALLER), "backup, runs on" },
        { "Backup, advert, Preempt_Mode true, equal", VRRP_BACKUP, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(A / 2, 192, 200000, SMALLER), "backup, learned down interval" },
        { "Backup, advert, Preempt_Mode true, higher", VRRP_BACKUP, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(A / 2, 193, 200000, SMALLER), "backup, learned down interval" },
        { "Backup, advert, Preempt_Mode true, lower", VRRP_BACKUP, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(A / 2, 191, 200000, GREATER), "backup, runs on" },
        { "Active, Shutdown",
          VRRP_ACTIVE,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_STOP, SINCE + A / 2, 0, 0, { 0 } },
          "initialize, off: advertise=0 release (stopped)" },
        { "Active, Adver_Timer fires",
          VRRP_ACTIVE,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_DEADLINE, DUE, 0, 0, { 0 } },
          "active, interval: advertise=192" },
        { "Active, Adver_Timer has not fired",
          VRRP_ACTIVE,
          192,
          VRRP_PREEMPT_ALWAYS,
          { VRRP_EV_DEADLINE, JUST_BEFORE, 0, 0, { 0 } },
          "active, runs on" },
        { "Active, advert of priority 0", VRRP_ACTIVE, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(SINCE + A / 2, 0, 200000, GREATER), "active, interval: advertise=192 announce" },
        { "Active, advert, higher priority", VRRP_ACTIVE, 192, VRRP_PREEMPT_NEVER,
          ADVERT_AT(SINCE + A / 2, 193, 200000, SMALLER),
          "backup, learned down interval: release (another router has a higher priority)" },
        { "Active, advert, equal priority, greater address", VRRP_ACTIVE, 192, VRRP_PREEMPT_NEVER,
          ADVERT_AT(SINCE + A / 2, 192, 200000, GREATER),
          "backup, learned down interval: release (another router has the same priority and a higher IP "
          "address)" },
        { "Active, advert, equal priority, smaller address", VRRP_ACTIVE, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(SINCE + A / 2, 192, 200000, SMALLER), "active, runs on: advertise=192 announce" },
        { "Active, advert, lower priority, greater address", VRRP_ACTIVE, 192, VRRP_PREEMPT_ALWAYS,
          ADVERT_AT(SINCE + A / 2, 191, 200000, GREATER), "active, runs on: advertise=192 announce" },
};

static struct vrrp_fsm in_state(enum vrrp_state s, uint8_t priority, enum vrrp_preempt preempt) {
        if (s == VRRP_INIT)
                return router(priority, preempt);
        return s == VRRP_BACKUP ? backup(preempt) : active(preempt);
}

static void every_row_of_the_table(void **state) {
        (void)state;
        for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
                struct vrrp_fsm f = in_state(rows[i].from, rows[i].priority, rows[i].preempt);
                struct vrrp_event e = rows[i].ev;

                if (e.type == VRRP_EV_DEADLINE)
                        e.now_us += f.deadline_us;
                print_message("%s\n", rows[i].name);
                expect(&f, e, rows[i].trace);
        }
}

static void init_start_backup(void **state) {
        struct vrrp_fsm f = router(100, VRRP_PREEMPT_ALWAYS);

        (void)state;
        f.active_interval_us = 7; /* learned in an earlier life: forgotten */
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
}

static void init_ignores_the_rest(void **state) {
        struct vrrp_fsm f = router(192, VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, ev(VRRP_EV_DEADLINE, 10), "initialize, off");
        expect(&f, advert(10, 0, A, greater), "initialize, off");
        expect(&f, advert(10, 250, A, greater), "initialize, off");
        expect(&f, ev(VRRP_EV_STOP, 10), "initialize, off");
        expect(&f, ev_prio(VRRP_EV_GIVE_UP, 10, 1), "initialize, off");
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 10, 128), "initialize, off");
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)"); /* skew of 128 */
}

static void events_that_do_not_apply(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 2000), "backup, runs on");
        f = active(VRRP_PREEMPT_ALWAYS);
        expect(&f, ev(VRRP_EV_START, SINCE + 1), "active, runs on");
}

static void backup_hears_zero(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_NEVER);

        (void)state;
        expect(&f, advert(50000, 0, A, greater), "backup, skew");
        expect(&f, due(&f), "active, interval: advertise=192 claim (the active router gave up (priority 0))");
}

static void backup_accepts_higher_or_equal(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, advert(50000, 193, A, smaller), "backup, down interval");
        expect(&f, advert(60000, 192, A, smaller), "backup, down interval"); /* equal: no look at addresses */
        expect(&f, advert(70000, 250, 200000, greater), "backup, learned down interval");
        expect(&f, advert(80000, 0, A, greater), "backup, learned skew");
}

static void backup_preempt_always_ignores_lower(void **state) {
        struct vrrp_fsm f = backup(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, advert(50000, 191, 500000, greater), "backup, runs on"); /* nor its interval */
        expect(&f, due(&f), "active, interval: advertise=192 claim (the active router has a lower priority)");
}

static void backup_owner_preempts_in_every_mode(void **state) {
        struct vrrp_fsm f = router(255, VRRP_PREEMPT_NEVER);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0),
               "active, interval: advertise=255 claim (started as the address owner (priority 255))");
        expect(&f, advert(10, 255, A, greater),
               "backup, down interval: release (another address owner (priority 255) has a higher IP "
               "address)");
        expect(&f, advert(20, 254, A, greater), "backup, runs on");
}

/* RFC 9568 erratum 8298: owners elect one among themselves, so a conflict of owners ends. */
static void owners_settle_by_address(void **state) {
        struct vrrp_fsm f = router(255, VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0),
               "active, interval: advertise=255 claim (started as the address owner (priority 255))");
        expect(&f, advert(50000, 255, A, smaller), "active, runs on: advertise=255 announce");
        expect(&f, advert(50020, 255, A, greater),
               "backup, down interval: release (another address owner (priority 255) has a higher IP "
               "address)");
        expect(&f, advert(50030, 255, A, greater), "backup, down interval"); /* put up with while it lives */
        expect(&f, due(&f), "active, interval: advertise=255 claim (no advertisement from an active router)");
}

static void active_tie_break(void **state) {
        struct vrrp_fsm f = active(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, advert(SINCE + A / 2, 192, A, smaller), "active, runs on: advertise=192 announce");
        expect(&f, advert(SINCE + A / 2, 192, A, greater),
               "backup, down interval: release (another router has the same priority and a higher IP "
               "address)");
}

static void active_hears_lower(void **state) {
        struct vrrp_fsm f = active(VRRP_PREEMPT_ALWAYS);

        (void)state;
        expect(&f, advert(SINCE + A / 2, 191, 500000, greater), "active, runs on: advertise=192 announce");
        expect(&f, due(&f), "active, interval: advertise=192"); /* own interval */
}

static void skew_needs_microseconds_and_64_bits(void **state) {
        (void)state;
        assert_int_equal(vrrp_skew_us(1, VRRP_INTERVAL_MAX_US), 40790039);
        assert_int_equal(vrrp_skew_us(254, 100000), 781);
        assert_int_equal(vrrp_skew_us(240, 100000), 6250); /* both 0 in centiseconds */
        assert_int_equal(vrrp_skew_us(255, 1000000), 3906);
        assert_int_equal(3000000 + vrrp_skew_us(150, 1000000), 3414062); /* 3414.1 ms */
        assert_int_equal(3 * 200000 + vrrp_skew_us(50, 200000), 760937);
}

static struct vrrp_fsm version_2(uint8_t priority) {
        return made((struct vrrp_fsm_params){ .priority = priority, .version = 2, .interval_us = 2000000 });
}

/* RFC 3768: skew of 256ths of a second whatever the interval, nothing learned, a lower one is not answered.
 */
static void version_2_rows(void **state) {
        struct vrrp_fsm f = version_2(192);

        (void)state;
        expect(&f, ev(VRRP_EV_START, 0), "backup, down interval (started)");
        expect(&f, advert(1000000, 193, 500000, smaller), "backup, down interval");
        expect(&f, advert(2000000, 191, 2000000, greater), "backup, runs on");
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 2000000, 128), "backup, shifted");
        expect(&f, ev_prio(VRRP_EV_PRIORITY, 2000000, 192), "backup, shifted");
        expect(&f, advert(2000000, 0, 2000000, greater), "backup, skew");
        expect(&f, due(&f), "active, interval: advertise=192 claim (the active router gave up (priority 0))");
        expect(&f, advert(3000000, 191, 2000000, greater), "active, runs on: announce");
        expect(&f, advert(3000000, 192, 2000000, smaller), "active, runs on: announce");
        expect(&f, advert(3000000, 0, 2000000, greater), "active, interval: advertise=192 announce");
        expect(&f, due(&f), "active, interval: advertise=192");
        expect(&f, advert(5500000, 192, 2000000, greater),
               "backup, down interval: release (another router has the same priority and a higher IP "
               "address)");
        f = version_2(255);
        expect(&f, ev(VRRP_EV_START, 0),
               "active, interval: advertise=255 claim (started as the address owner (priority 255))");
        expect(&f, advert(10, 255, 2000000, greater), "active, runs on"); /* an owner hears nobody */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_row_of_the_table),
                cmocka_unit_test(init_start_backup),
                cmocka_unit_test(init_ignores_the_rest),
                cmocka_unit_test(backup_hears_zero),
                cmocka_unit_test(backup_accepts_higher_or_equal),
                cmocka_unit_test(backup_preempt_always_ignores_lower),
                cmocka_unit_test(backup_owner_preempts_in_every_mode),
                cmocka_unit_test(owners_settle_by_address),
                cmocka_unit_test(version_2_rows),
                cmocka_unit_test(active_tie_break),
                cmocka_unit_test(active_hears_lower),
                cmocka_unit_test(events_that_do_not_apply),
                cmocka_unit_test(skew_needs_microseconds_and_64_bits),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
