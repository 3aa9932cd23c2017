/* The conditions and delays of each action, one at a time. tests/sim/roles_sim.c has the histories. */
#include "tests/unit/decision/members.h"

static struct members w;

static void slow_disk(void) {
        w.m[0].roles.fsync_ms = 800;
}

static void packet_loss(void) {
        w.m[0].others = TAKEOVER_ANSWER_TIMEOUT;
}

static void wrong_certificate(void) {
        set_answers(&w, 0, TAKEOVER_ANSWER_UNTRUSTED);
}

static void not_ready(void) {
        set_answers(&w, 0, TAKEOVER_ANSWER_NOT_READY);
}

static void rejection(void) {
        w.checks[HEALTH_API_SERVER].outcome = HEALTH_ERROR;
        w.checks[HEALTH_API_SERVER].status = 401;
}

static void crash(void) {
        set_answers(&w, 0, TAKEOVER_ANSWER_NONE);
        w.checks[HEALTH_API_SERVER].outcome = HEALTH_REFUSED;
}

#define ETCD(i) w.m[i].report.check[HEALTH_ETCD].last
/* Asserts a result of n members after 10 s with the fault, and with the further changes. */
#define EXPECT(result, value, n, fault, ...)                                                                 \
        do {                                                                                                 \
                start(&w, n, 2);                                                                             \
                fault();                                                                                     \
                __VA_ARGS__;                                                                                 \
                run(&w, 10000);                                                                              \
                assert_int_equal(w.roles.result, value);                                                     \
        } while (0)

/* ---- the disk ---- */

static void test_disk_limits(void **state) {
        (void)state;
        EXPECT(successor, 0, 3, slow_disk, w.m[0].roles.fsync_ms = 99);
        EXPECT(successor, 2, 3, slow_disk, w.m[0].roles.fsync_ms = 100);
        EXPECT(very_slow_disk, false, 3, slow_disk, w.m[0].roles.fsync_ms = 249);
        EXPECT(very_slow_disk, true, 3, slow_disk, w.m[0].roles.fsync_ms = 250);
        EXPECT(very_slow_disk, true, 3, slow_disk, w.m[2].roles.fsync_ms = 200);
        EXPECT(very_slow_disk, false, 3, slow_disk, w.m[2].roles.fsync_ms = 201);
}

static void test_disk_is_compared_with_a_majority(void **state) {
        (void)state;
        EXPECT(very_slow_disk, false, 4, slow_disk, w.m[3].roles.fsync_ms = 800);
        EXPECT(very_slow_disk, true, 5, slow_disk, w.m[1].roles.fsync_ms = 800);
        EXPECT(very_slow_disk, false, 3, slow_disk, w.m[2].roles.fsync_ms = 0);
        EXPECT(very_slow_disk, false, 3, slow_disk, w.m[2].silent = true);
        EXPECT(very_slow_disk, false, 3, slow_disk, ETCD(2) = HEALTH_REFUSED);
        EXPECT(very_slow_disk, false, 3, slow_disk, ETCD(2) = HEALTH_DOWN);
}

static void test_disk_fault_begins_and_ends(void **state) {
        (void)state;
        start(&w, 3, 2);
        slow_disk();
        EXPECT_AFTER(&w, 8000, w.roles.successor || w.roles.very_slow_disk);
        assert_int_equal(w.roles.leader_fault, ROLE_FAULT_DISK);
        assert_int_equal(w.roles.endpoint_fault, ROLE_FAULT_DISK);
        w.m[0].roles.fsync_ms = 240;
        EXPECT_AFTER(&w, 8000, !w.roles.very_slow_disk);
        slow_disk();
        w.disk.busy = true;
        EXPECT_AFTER(&w, 60000, w.roles.very_slow_disk);
        w.m[0].roles.fsync_ms = 60;
        step(&w);
        assert_false(w.roles.very_slow_disk);
}

static struct health_result amended(enum health_outcome outcome) {
        struct health_result result = { .outcome = outcome };
        static char text[HEALTH_REASON];

        roles_amend(&w.roles, w.m[0].roles.fsync_ms, &result, text);
        return result;
}

static void test_only_a_very_slow_disk_fails_the_check(void **state) {
        (void)state;
        EXPECT(successor, 2, 3, slow_disk, w.m[0].roles.fsync_ms = 120);
        assert_int_equal(amended(HEALTH_OK).outcome, HEALTH_OK);
        EXPECT(successor, 2, 3, slow_disk, );
        assert_int_equal(amended(HEALTH_OK).outcome, HEALTH_ERROR);
        assert_int_equal(amended(HEALTH_OK).impact, HEALTH_MINOR);
        assert_int_equal(amended(HEALTH_OK).fault, HEALTH_FAULT_SLOW_DISK);
        assert_int_equal(amended(HEALTH_TIMEOUT).impact, HEALTH_MAJOR);
        assert_int_equal(amended(HEALTH_TIMEOUT).fault, HEALTH_FAULT_DISK_TIMEOUT);
        assert_null(amended(HEALTH_REFUSED).detail);
}

/* ---- the leadership ---- */

static void test_successor_of_a_slow_leader(void **state) {
        (void)state;
        EXPECT(successor, 0, 3, slow_disk, w.m[0].roles.leads = false);
        EXPECT(successor, 3, 3, slow_disk, w.m[1].report.witness = true);
        EXPECT(successor, 3, 3, slow_disk, w.m[1].report.rank = RANK_IMPAIRED, w.m[2].roles.fsync_ms = 20);
        EXPECT(successor, 3, 3, slow_disk, w.m[1].roles.fsync_ms = 150, w.m[2].report.rank = RANK_DOWN);
        EXPECT(successor, 2, 3, slow_disk, w.m[1].roles.fsync_ms = 150, w.m[2].report.witness = true);
        EXPECT(successor, 2, 3, slow_disk, ETCD(1) = ETCD(2) = HEALTH_TIMEOUT);
        EXPECT(successor, 2, 5, slow_disk, w.m[1].roles.fsync_ms = 20);
        EXPECT(successor, 3, 5, slow_disk, w.m[1].maintenance = true);
        EXPECT(successor, 3, 5, slow_disk, w.m[1].roles.fsync_ms = 0);
        EXPECT(successor, 0, 5, slow_disk, w.m[1].roles.fsync_ms = 800,
               w.m[2].report.witness = w.m[3].report.witness = w.m[4].report.witness = true);
}

static void answer_for_a_round(size_t i, enum takeover_answer own, enum takeover_answer others) {
        w.m[i].own = own;
        w.m[i].others = others;
        step(&w);
        takeover_judge(&w.takeover);
        step(&w);
}

static void test_packet_loss_of_a_successor_is_remembered(void **state) {
        (void)state;
        EXPECT(successor, 2, 3, slow_disk, w.m[2].report.witness = true);
        answer_for_a_round(1, TAKEOVER_ANSWER_READY, TAKEOVER_ANSWER_TIMEOUT);
        assert_int_equal(w.roles.successor, 2);
        answer_for_a_round(1, TAKEOVER_ANSWER_QUICK, TAKEOVER_ANSWER_TIMEOUT);
        assert_int_equal(w.roles.successor, 0);
        answer_for_a_round(1, TAKEOVER_ANSWER_NOT_READY, TAKEOVER_ANSWER_TIMEOUT);
        assert_int_equal(w.roles.successor, 0);
        answer_for_a_round(1, TAKEOVER_ANSWER_NOT_READY, TAKEOVER_ANSWER_NOT_READY);
        assert_int_equal(w.roles.successor, 2);
}

static void test_successor_of_a_lossy_leader(void **state) {
        (void)state;
        start(&w, 3, 2);
        packet_loss();
        EXPECT_AFTER(&w, 1000, w.roles.successor == 2);
        assert_int_equal(w.roles.leader_fault, ROLE_FAULT_UNUSABLE);
        EXPECT(successor, 0, 3, wrong_certificate, );
        EXPECT(successor, 0, 3, packet_loss, w.m[0].own = TAKEOVER_ANSWER_READY);
        EXPECT(successor, 0, 3, packet_loss, w.m[0].maintenance = true);
        EXPECT(successor, 0, 3, packet_loss, w.m[0].roles.fsync_ms = w.m[1].roles.fsync_ms = 100);
        EXPECT(successor, 3, 3, packet_loss, w.m[1].roles.fault = ROLE_FAULT_REJECTS);
        /* A clearly faster disk counts before the rank. */
        EXPECT(successor, 3, 3, packet_loss, w.m[1].roles.fsync_ms = 25, w.m[2].report.rank = RANK_IMPAIRED);
        EXPECT(successor, 2, 3, packet_loss, w.m[1].roles.fsync_ms = 24, w.m[2].report.rank = RANK_IMPAIRED);
        EXPECT(successor, 0, 3, packet_loss, w.m[1].others = w.m[2].others = TAKEOVER_ANSWER_LATE);
        w.m[1].others = TAKEOVER_ANSWER_QUICK;
        EXPECT_AFTER(&w, 1000, w.roles.successor == 2);
}

static void test_successor_needs_a_quorum_without_the_leader(void **state) {
        (void)state;
        EXPECT(successor, 2, 4, packet_loss, );
        EXPECT(successor, 0, 4, packet_loss, w.m[3].silent = true);
        EXPECT(successor, 2, 5, packet_loss, w.m[3].silent = true);
        EXPECT(successor, 0, 3, packet_loss, w.m[2].maintenance = true);
        EXPECT(successor, 0, 3, packet_loss, ETCD(2) = HEALTH_ERROR);
        EXPECT(successor, 2, 3, packet_loss, ETCD(2) = HEALTH_ERROR,
               w.m[2].report.fault = HEALTH_FAULT_SLOW_DISK);
        EXPECT(successor, 0, 3, packet_loss, w.takeover.members[1].rounds[2][TAKEOVER_ETCD] = 1);
}

static void test_failed_transfers_back_off(void **state) {
        static const unsigned pauses_s[] = { 3, 12, 48, 192, 192 };

        (void)state;
        EXPECT(successor, 2, 3, slow_disk, );
        for (size_t i = 0; i < ARRAY_SIZE(pauses_s); i++) {
                const uint64_t tried = w.roles.successor;

                roles_transferred(&w.roles, tried, TRANSFER_FAILED, w.now_us);
                assert_int_equal(w.roles.successor, 0);
                EXPECT_AFTER(&w, pauses_s[i] * 1000 - STEP_MS, w.roles.successor);
                assert_int_not_equal(w.roles.successor, tried);
        }
        w.now_us += MS(3600000);
        w.m[2].report.witness = true;
        roles_transferred(&w.roles, 2, TRANSFER_ELECTION_FAILED, w.now_us);
        EXPECT_AFTER(&w, 30000 - STEP_MS, w.roles.successor == 2);
}

static void test_transfers_back_off_if_the_fault_ends_with_them(void **state) {
        void (*const faults[])(void) = { slow_disk, packet_loss };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
                EXPECT(successor, 2, 3, faults[i], );
                roles_transferred(&w.roles, 2, TRANSFER_DONE, w.now_us);
                run(&w, 7000);
                w.m[0].roles.fsync_ms = 2;
                w.m[0].others = TAKEOVER_ANSWER_QUICK;
                run(&w, 13000);
                faults[i]();
                EXPECT_AFTER(&w, 100000 - STEP_MS, w.roles.successor == 2);
                roles_transferred(&w.roles, 2, TRANSFER_DONE, w.now_us);
                EXPECT_AFTER(&w, 30000 - STEP_MS, w.roles.successor == 2);
        }
}

/* ---- the endpoint ---- */

static void test_faults_for_which_pods_leave(void **state) {
        struct health_result *api = &w.checks[HEALTH_API_SERVER];

        (void)state;
        EXPECT(endpoint_fault, ROLE_FAULT_DOWN, 3, crash, );
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, slow_disk,
               w.health.params.enabled[HEALTH_API_SERVER] = false);
        EXPECT(endpoint_fault, ROLE_FAULT_REJECTS, 3, rejection, );
        EXPECT(endpoint_fault, ROLE_FAULT_REJECTS, 3, rejection, api->status = 500);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, rejection, api->status = 429);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, rejection, api->impact = HEALTH_MINOR);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, rejection, step(&w), api->outcome = HEALTH_TIMEOUT);
        EXPECT(endpoint_fault, ROLE_FAULT_UNUSABLE, 3, not_ready, w.m[1].roles.fsync_ms = 700);
        EXPECT(endpoint_fault, ROLE_FAULT_UNUSABLE, 3, not_ready, w.m[0].roles.fsync_ms = 200,
               api->took_us = 400000);
}

static void test_a_slow_leader_excuses_only_timeouts(void **state) {
        const struct takeover_roles slow = { .leads = true, .fsync_ms = 100 };

        (void)state;
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, not_ready, w.m[1].roles = slow);
        EXPECT(endpoint_fault, ROLE_FAULT_UNUSABLE, 3, wrong_certificate, w.m[1].roles = slow);
        EXPECT(endpoint_fault, ROLE_FAULT_UNUSABLE, 3, packet_loss, w.m[1].roles = slow);
}

static void test_pods_leave_only_for_a_master_that_serves(void **state) {
        (void)state;
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 2, crash, w.m[1].report.witness = true);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 2, crash, w.m[1].report.rank = RANK_MAY_NOT_SERVE);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 2, crash, w.m[1].maintenance = true);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 2, crash, w.m[1].roles.fault = ROLE_FAULT_DISK);
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 2, crash, w.m[1].others = TAKEOVER_ANSWER_LATE);
        EXPECT(endpoint_fault, ROLE_FAULT_DOWN, 2, crash, w.m[1].report.rank = RANK_IMPAIRED);
        w.m[1].others = TAKEOVER_ANSWER_LATE;
        EXPECT_AFTER(&w, 5000 - STEP_MS, !w.roles.endpoint_fault);
}

static void test_overload_and_a_start_get_a_minute(void **state) {
        (void)state;
        EXPECT(endpoint_fault, ROLE_FAULT_NONE, 3, not_ready, w.checks[HEALTH_API_SERVER].took_us = 400000);
        EXPECT_AFTER(&w, 50000, w.roles.endpoint_fault);
        EXPECT(endpoint_fault, ROLE_FAULT_DOWN, 3, crash, );
        w.checks[HEALTH_API_SERVER].outcome = HEALTH_OK;
        not_ready();
        EXPECT_AFTER(&w, 60000, w.roles.endpoint_fault);
        EXPECT(endpoint_fault, ROLE_FAULT_DOWN, 3, crash, );
        w.checks[HEALTH_API_SERVER].outcome = HEALTH_OK;
        wrong_certificate();
        EXPECT_AFTER(&w, 4000, w.roles.endpoint_fault);
        w.m[0].maintenance = true;
        step(&w);
        assert_int_equal(w.roles.endpoint_fault, ROLE_FAULT_UNUSABLE);
}

static void test_resets_follow_the_withdrawal(void **state) {
        (void)state;
        EXPECT(aborts, false, 3, not_ready, );
        w.m[1].roles.withdrew = true;
        EXPECT_AFTER(&w, 1000, w.roles.aborts);
        EXPECT(aborts, false, 3, not_ready, w.m[1].roles.withdrew = true, w.takeover.shuts_down = true);
        EXPECT(aborts, false, 3, crash, w.m[1].roles.withdrew = true);
}

static void end_hang_after(unsigned ms) {
        run(&w, ms);
        set_hang(&w, false);
        run(&w, 10000);
}

static bool is_paused(void) {
        return reset_pause_left_us(&w.roles.pause, w.now_us) > 0;
}

static void test_hangs_of_one_master_never_pause_the_resets(void **state) {
        (void)state;
        start(&w, 3, 2);
        w.m[1].roles.withdrew = true;
        for (int i = 0; i < 3; i++) {
                set_hang(&w, true);
                EXPECT_AFTER(&w, 5000, w.roles.aborts);
                end_hang_after(5000);
        }
        assert_true(roles_report(&w.roles, &w.disk, &w.reads, w.now_us).relieved);
}

static void test_resets_back_off_if_a_hang_follows_the_pods(void **state) {
        (void)state;
        start(&w, 3, 2);
        w.m[1].roles.withdrew = w.m[2].roles.relieved = true;
        step(&w);
        set_hang(&w, true);
        end_hang_after(40000);
        set_hang(&w, true);
        EXPECT_AFTER(&w, 5000, w.roles.aborts);
        for (unsigned pause_ms = 120000; pause_ms <= 480000; pause_ms *= 4) {
                end_hang_after(5000);
                set_hang(&w, true);
                EXPECT_AFTER(&w, pause_ms - 10000, w.roles.endpoint_fault);
        }
        end_hang_after(5000);
        not_ready();
        EXPECT_AFTER(&w, 4000, w.roles.endpoint_fault);
}

static void test_a_pause_is_adopted_but_not_renewed(void **state) {
        (void)state;
        start(&w, 3, 2);
        w.m[1].roles.pause_s = 100;
        step(&w);
        assert_int_equal(roles_report(&w.roles, &w.disk, &w.reads, w.now_us).pause_s, 100);
        w.m[1].roles.pause_s = 3;
        EXPECT_AFTER(&w, 100000 - STEP_MS, !is_paused());
        step(&w);
        assert_false(is_paused());
}

static void test_withdrawal_of_another_master(void **state) {
        (void)state;
        start(&w, 3, 2);
        w.m[1].roles.fault = ROLE_FAULT_DOWN;
        step(&w);
        assert_true(roles_withdraws(&w.roles, &w.takeover, 1));
        assert_false(roles_withdraws(&w.roles, &w.takeover, 2));
        w.takeover.members[1].reachable = false;
        assert_false(roles_withdraws(&w.roles, &w.takeover, 1));
        roles_withdrew(&w.roles, w.now_us);
        EXPECT_AFTER(&w, 3000 - STEP_MS, !roles_report(&w.roles, &w.disk, &w.reads, w.now_us).withdrew);
        crash();
        EXPECT_AFTER(&w, 4000, !roles_withdraws(&w.roles, &w.takeover, 1));
}

static void test_transfer_is_canceled_with_its_fault(void **state) {
        (void)state;
        EXPECT(successor, 2, 3, slow_disk, );
        w.m[2].roles.fsync_ms = 300; /* one reading does not end a confirmed fault */
        step(&w);
        assert_int_equal(w.roles.successor, 2);
        w.m[0].roles.fsync_ms = 2;
        step(&w);
        assert_int_equal(w.roles.successor, 0);
        EXPECT(successor, 2, 5, slow_disk, w.node.exchange.n--); /* the last member has never reported */
}

static void after_another_master(void) {
        w.m[1].roles.withdrew = w.m[2].roles.relieved = true;
        step(&w);
        not_ready();
}

static void test_only_a_reset_that_ended_a_hang_starts_a_pause(void **state) {
        (void)state;
        EXPECT(pause.backoff.count, 0, 3, after_another_master, slow_disk(), run(&w, 15000),
               w.m[0].roles.fsync_ms = 2, end_hang_after(0));
        EXPECT(pause.backoff.count, 0, 3, after_another_master, end_hang_after(7000));
        EXPECT(pause.backoff.count, 1, 3, after_another_master, set_hang(&w, true), end_hang_after(7000));
        /* The other master's hang did not come first. */
        EXPECT(pause.backoff.count, 0, 3, not_ready, set_hang(&w, true), after_another_master(),
               end_hang_after(7000));
        /* Either the local check or the members may be the first to see the end. */
        EXPECT(aborts, true, 3, after_another_master, set_hang(&w, true));
        w.checks[HEALTH_API_SERVER].outcome = HEALTH_OK;
        run(&w, 2000);
        assert_true(is_paused());
        EXPECT(aborts, true, 3, after_another_master, set_hang(&w, true));
        set_answers(&w, 0, TAKEOVER_ANSWER_READY);
        step(&w);
        assert_true(is_paused());
}

/* ---- the reads ---- */

static void stall(void) {
        w.m[0].read = READ_FAILED;
        w.m[1].roles.reads = TAKEOVER_READS_QUICK;
}

static void test_a_stall_counts_only_beside_quick_reads(void **state) {
        (void)state;
        EXPECT(endpoint_fault, ROLE_FAULT_UNUSABLE, 3, stall, );
        EXPECT(stuck, false, 3, stall, w.m[1].roles.reads = TAKEOVER_READS_STALL);
        EXPECT(stuck, false, 3, stall, w.m[1].roles.reads = TAKEOVER_READS_NONE);
        EXPECT(stuck, false, 3, stall, w.m[1].silent = true);
        EXPECT(stuck, false, 3, stall, w.m[0].read = READ_REFUSED);
        EXPECT(stuck, false, 3, stall, w.m[0].read = READ_DOWN);
}

static void test_overload_and_planned_work_excuse_a_stall(void **state) {
        (void)state;
        EXPECT(stuck, false, 3, stall, w.m[0].maintenance = true);
        EXPECT(stuck, false, 3, stall, w.disk.busy = true);
        EXPECT(stuck, false, 3, stall, w.takeover.shuts_down = true);
        EXPECT(stuck, false, 3, stall, w.checks[HEALTH_API_SERVER].took_us = CHECK_TIMEOUT_US / 2);
        assert_false(w.roles.diverts);
}

static void test_a_stall_is_diverted_first_and_moves_the_vip_later(void **state) {
        (void)state;
        start(&w, 3, 1);
        stall();
        run(&w, 1000);
        assert_true(w.roles.diverts);
        run(&w, 1500);
        assert_int_equal(w.takeover.holder, 1);
        run(&w, 1000);
        assert_int_not_equal(w.takeover.holder, 1);
        run(&w, 8000);
        assert_false(w.roles.diverts);

        start(&w, 3, 1);
        w.takeover.balances = true;
        stall();
        run(&w, 10000);
        assert_true(w.roles.stuck && w.takeover.holder == 1);
}

static void test_a_stall_waits_for_the_cooldown_of_the_vip(void **state) {
        (void)state;
        start(&w, 3, 1);
        health_moved(&w.health, w.now_us);
        stall();
        run(&w, 4000);
        assert_int_equal(w.roles.endpoint_fault, ROLE_FAULT_UNUSABLE); /* the pods do not wait */
        EXPECT_AFTER(&w, 6000 - STEP_MS, w.takeover.holder != 1);
}

static void test_only_quick_masters_are_targets(void **state) {
        (void)state;
        start(&w, 3, 1);
        stall();
        run(&w, 1000);
        assert_int_equal(w.roles.diversion.targets, 1U << 1);
        w.m[2].roles.reads = TAKEOVER_READS_STALL;
        step(&w);
        assert_int_equal(w.roles.diversion.targets, 1U << 1);
        w.m[2].roles.reads = TAKEOVER_READS_QUICK;
        step(&w);
        assert_int_equal(w.roles.diversion.targets, 1U << 1 | 1U << 2);
}

static void healthy(void) {
}

static void test_faults_for_which_diverted_connections_are_reset(void **state) {
        (void)state;
        EXPECT(diversion.failed, 0, 3, healthy, );
        EXPECT(diversion.failed, 1U << 2, 3, healthy, w.m[2].roles.reads = TAKEOVER_READS_STALL);
        EXPECT(diversion.failed, 1U << 2, 3, healthy, w.m[2].report.rank = RANK_MAY_NOT_SERVE);
        EXPECT(diversion.failed, 1U << 2, 3, healthy, w.m[2].others = TAKEOVER_ANSWER_TIMEOUT);
        EXPECT(diversion.failed, 1U << 2, 3, stall, w.m[2].roles.reads = TAKEOVER_READS_STALL,
               w.takeover.balances = true);
        /* An election in etcd. */
        EXPECT(diversion.failed, 0, 3, stall, w.m[1].roles.reads = w.m[2].roles.reads = TAKEOVER_READS_STALL);
}

static void hold_vip(void) {
        w.takeover.holder = 1;
}

static void test_balanced_connections_are_reset_only_if_the_machine_is_lost(void **) {
        EXPECT(diversion.lost, 1U << 2, 3, hold_vip, w.m[2].silent = w.m[2].blocked = true);
        EXPECT(diversion.lost, 0, 3, hold_vip, w.m[2].silent = true);
        EXPECT(diversion.lost, 0, 3, hold_vip, w.m[2].blocked = true);
        /* A pause of the network. */
        EXPECT(diversion.lost, 0, 3, healthy, w.m[2].silent = w.m[2].blocked = true);
        hold_vip();
        EXPECT_AFTER(&w, 1000, w.roles.diversion.lost);
}

static void test_only_a_read_after_the_question_is_an_answer(void **state) {
        (void)state;
        start(&w, 3, 2);
        assert_int_equal(reads_state(&w.reads, w.now_us), TAKEOVER_READS_NONE);
        w.m[1].roles.reads = TAKEOVER_READS_STALL;
        w.m[0].read = READ_FAILED;
        step(&w);
        assert_int_equal(reads_state(&w.reads, w.now_us), TAKEOVER_READS_NONE);
        start(&w, 3, 2);
        w.m[1].roles.reads = TAKEOVER_READS_STALL;
        step(&w);
        assert_int_equal(reads_state(&w.reads, w.now_us), TAKEOVER_READS_QUICK);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_disk_limits),
                cmocka_unit_test(test_disk_is_compared_with_a_majority),
                cmocka_unit_test(test_disk_fault_begins_and_ends),
                cmocka_unit_test(test_only_a_very_slow_disk_fails_the_check),
                cmocka_unit_test(test_successor_of_a_slow_leader),
                cmocka_unit_test(test_packet_loss_of_a_successor_is_remembered),
                cmocka_unit_test(test_successor_of_a_lossy_leader),
                cmocka_unit_test(test_successor_needs_a_quorum_without_the_leader),
                cmocka_unit_test(test_failed_transfers_back_off),
                cmocka_unit_test(test_transfers_back_off_if_the_fault_ends_with_them),
                cmocka_unit_test(test_faults_for_which_pods_leave),
                cmocka_unit_test(test_a_slow_leader_excuses_only_timeouts),
                cmocka_unit_test(test_pods_leave_only_for_a_master_that_serves),
                cmocka_unit_test(test_overload_and_a_start_get_a_minute),
                cmocka_unit_test(test_resets_follow_the_withdrawal),
                cmocka_unit_test(test_hangs_of_one_master_never_pause_the_resets),
                cmocka_unit_test(test_resets_back_off_if_a_hang_follows_the_pods),
                cmocka_unit_test(test_a_pause_is_adopted_but_not_renewed),
                cmocka_unit_test(test_withdrawal_of_another_master),
                cmocka_unit_test(test_transfer_is_canceled_with_its_fault),
                cmocka_unit_test(test_only_a_reset_that_ended_a_hang_starts_a_pause),
                cmocka_unit_test(test_a_stall_counts_only_beside_quick_reads),
                cmocka_unit_test(test_overload_and_planned_work_excuse_a_stall),
                cmocka_unit_test(test_a_stall_is_diverted_first_and_moves_the_vip_later),
                cmocka_unit_test(test_a_stall_waits_for_the_cooldown_of_the_vip),
                cmocka_unit_test(test_only_quick_masters_are_targets),
                cmocka_unit_test(test_faults_for_which_diverted_connections_are_reset),
                cmocka_unit_test(test_balanced_connections_are_reset_only_if_the_machine_is_lost),
                cmocka_unit_test(test_only_a_read_after_the_question_is_an_answer),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
