/* The schedule of gratuitous ARP and unsolicited neighbor advertisements on virtual time. */
#include "vrrp/link/announce.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MS(n)  ((uint64_t)(n) * 1000)
#define SEC(n) MS((uint64_t)(n) * 1000)

enum { FULL_POOL = 17, MANY = 255, PACKETS = 8192 };

static struct {
        struct vrrp_announcer all;
        struct vrrp_announce v[MANY];
        uint64_t now_us;
        struct packet {
                uint64_t us;
                size_t address;
                bool reply;
        } sent[PACKETS];
        size_t n;
} host;

static void start(size_t from, size_t n) {
        for (size_t i = from; i < from + n; i++)
                vrrp_announce_start(&host.all, &host.v[i], host.now_us);
}

static void begin(size_t addresses) {
        memset(&host, 0, sizeof host);
        start(0, addresses);
}

static void run(uint64_t until_us) {
        for (uint64_t due_us; (due_us = vrrp_announce_deadline(&host.all)) <= until_us;) {
                const struct vrrp_announce *a;
                bool reply = false;

                host.now_us = due_us > host.now_us ? due_us : host.now_us;
                a = vrrp_announce_pop(&host.all, host.now_us, &reply);
                assert_non_null(a);
                assert_true(host.n < PACKETS);
                host.sent[host.n++] = (struct packet){ host.now_us, (size_t)(a - host.v), reply };
        }
        host.now_us = until_us;
        assert_null(vrrp_announce_pop(&host.all, until_us, &(bool){ false }));
}

static void run_and_forget(uint64_t until_us) {
        run(until_us);
        host.n = 0;
}

static bool again(size_t address, enum vrrp_announce_cause cause) {
        return vrrp_announce_again(&host.all, &host.v[address], cause, host.now_us);
}

/* Compares the packets' times in milliseconds. "r" marks a reply. */
static void expect(uint64_t until_us, const char *want) {
        char text[512] = "";

        run(until_us);
        for (size_t i = 0; i < host.n; i++)
                snprintf(text + strlen(text), sizeof text - strlen(text), "%s%llu%s", i ? " " : "",
                         (unsigned long long)host.sent[i].us / 1000, host.sent[i].reply ? "r" : "");
        assert_string_equal(text, want);
        host.n = 0;
}

static size_t peak_per_second(void) {
        size_t peak = 0;

        for (size_t first = 0, last = 0; last < host.n; last++) {
                while (host.sent[last].us - host.sent[first].us > SEC(1))
                        first++;
                peak = last - first + 1 > peak ? last - first + 1 : peak;
        }
        return peak;
}

static uint64_t first_us(size_t address, bool reply, uint64_t from_us) {
        for (const struct packet *p = host.sent; p < host.sent + host.n; p++)
                if (p->address == address && p->reply == reply && p->us >= from_us)
                        return p->us;
        return VRRP_NEVER;
}

static void expect_both_kinds(size_t address, uint64_t from_us, uint64_t until_us) {
        assert_uint_in_range(first_us(address, false, from_us), from_us, until_us);
        assert_uint_in_range(first_us(address, true, from_us), from_us, until_us);
}

static void test_series_and_refresh(void **state) {
        (void)state;
        begin(1);
        expect(SEC(10), "0 5r 55 255r 755 1255r 1755 2255r 2755 3255r 3755 4255r 4755 5255r 7255 9255r");
        run_and_forget(SEC(32));
        expect(SEC(90), "33255r 35255 50255r 65255 80255r");
}

static void test_late_wake_up_keeps_the_gaps(void **state) {
        (void)state;
        begin(1);
        run(MS(5));
        host.now_us = MS(500);
        expect(MS(1300), "0 5r 500 700r 1200");
}

static void test_another_owner_restarts_the_series(void **state) {
        (void)state;
        for (enum vrrp_announce_cause cause = VRRP_ANNOUNCE_WRONG; cause <= VRRP_ANNOUNCE_DOUBTFUL; cause++) {
                begin(1);
                run_and_forget(SEC(40));
                assert_true(again(0, cause));
                expect(SEC(41), "40000 40005r 40055 40255r 40755");
        }
}

static void test_series_is_not_restarted_at_once(void **state) {
        (void)state;
        begin(1);
        for (unsigned i = 6; i < 20; i++) {
                run(MS(i));
                assert_int_equal(again(0, VRRP_ANNOUNCE_WRONG), i == 6);
        }
        expect(MS(400), "0 5r 20 25r 170 370r");
}

static void test_repetition_replaces_a_restart(void **state) {
        (void)state;
        begin(1);
        run(MS(1));
        again(0, VRRP_ANNOUNCE_WRONG);
        expect(MS(60), "0 5r 55");
}

static void test_failover_of_five_addresses(void **state) {
        (void)state;
        begin(5);
        run(MS(30));
        for (size_t i = 0; i < 5; i++)
                again(i, VRRP_ANNOUNCE_DOUBTFUL); /* a VRRP backup advertises */
        run(SEC(100));
        assert_int_equal(peak_per_second(), 8);
        for (size_t i = 0; i < 5; i++) {
                assert_int_equal(first_us(i, false, 0), 0);
                expect_both_kinds(i, 0, MS(1200));
                expect_both_kinds(i, SEC(3), SEC(5));
        }
}

static void test_failover_to_a_busy_host(void **state) {
        (void)state;
        for (uint64_t at_us = SEC(2); at_us < SEC(120); at_us += MS(130)) {
                begin(FULL_POOL - 5);
                run_and_forget(0);
                run(at_us);
                start(FULL_POOL - 5, 5);
                run(at_us + SEC(10));
                assert_uint_in_range(peak_per_second(), 5, 13);
                assert_int_equal(first_us(FULL_POOL - 1, false, 0), at_us);
        }
}

static void test_full_pool_at_rest(void **state) {
        (void)state;
        begin(FULL_POOL);
        run_and_forget(0);
        run(SEC(300));
        host.now_us = SEC(400); /* all are overdue */
        run(SEC(500));
        assert_int_equal(peak_per_second(), 8);
        for (size_t i = 0; i < FULL_POOL; i++)
                expect_both_kinds(i, SEC(200), SEC(230));
}

static void test_many_addresses_all_get_turns(void **state) {
        (void)state;
        begin(MANY);
        run(SEC(20));
        for (size_t i = 0; i < MANY; i++)
                expect_both_kinds(i, SEC(5), SEC(15));
}

static void flood(size_t addresses, uint64_t until_us) {
        while (host.now_us < until_us) {
                run(host.now_us + 100);
                for (size_t i = 0; i < addresses; i++)
                        again(i, VRRP_ANNOUNCE_WRONG);
        }
}

static void test_unknown_sender_cannot_cause_a_flood(void **state) {
        (void)state;
        begin(2);
        flood(1, SEC(5));
        assert_uint_in_range(peak_per_second(), 50, 60);
        expect_both_kinds(1, SEC(3), SEC(5));
        begin(100);
        flood(100, SEC(1));
        assert_uint_in_range(host.n / 100, 10, 11);
}

static void test_stop(void **state) {
        (void)state;
        begin(3);
        vrrp_announce_stop(&host.all, &host.v[1]);
        vrrp_announce_stop(&host.all, &host.v[1]);
        vrrp_announce_stop(&host.all, &host.v[2]);
        run(MS(60));
        vrrp_announce_stop(&host.all, &host.v[0]);
        assert_false(again(0, VRRP_ANNOUNCE_WRONG));
        expect(SEC(200), "0 5r 55");
        start(0, 1);
        expect(SEC(201), "200000 200005r 200055 200255r 200755");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_series_and_refresh),
                cmocka_unit_test(test_late_wake_up_keeps_the_gaps),
                cmocka_unit_test(test_another_owner_restarts_the_series),
                cmocka_unit_test(test_series_is_not_restarted_at_once),
                cmocka_unit_test(test_repetition_replaces_a_restart),
                cmocka_unit_test(test_failover_of_five_addresses),
                cmocka_unit_test(test_failover_to_a_busy_host),
                cmocka_unit_test(test_full_pool_at_rest),
                cmocka_unit_test(test_many_addresses_all_get_turns),
                cmocka_unit_test(test_unknown_sender_cannot_cause_a_flood),
                cmocka_unit_test(test_stop),
        };

        return cmocka_run_group_tests_name("vrrp_announce", tests, NULL, NULL);
}
