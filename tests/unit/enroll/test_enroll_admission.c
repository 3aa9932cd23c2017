/* What the enrolment service judges joiners by, as pure rules: their clocks, the wrong tries of their source,
 * the names and positions that others have. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/setup/enroll/clock.h"
#include "agent/setup/enroll/position.h"
#include "agent/setup/enroll/sources.h"
#include <arpa/inet.h>

static void test_clocks_are_compared_with_an_interval(void **state) {
        char text[TIME_TEXT_SIZE];

        (void)state;
        assert_true(enroll_clock_distance(150, 100, 200) == 0);
        assert_true(enroll_clock_distance(100, 100, 200) == 0);
        assert_true(enroll_clock_distance(200, 100, 200) == 0);
        assert_true(enroll_clock_distance(3600000000200, 100, 200) == 3600);
        assert_true(enroll_clock_distance(0, 1000000000, 1000000200) == -1);
        assert_string_equal(enroll_time_text(1795428000123456789, text), "2026-11-23T10:00:00.123Z");
        assert_string_equal(enroll_time_text(0, text), "1970-01-01T00:00:00.000Z");
}

static struct vrrp_ip address_of(uint32_t network_order) {
        return vrrp_ip_v4((struct in_addr){ network_order });
}

/* Who shares a network with it does not wait. */
static void test_each_ipv6_address_is_a_source(void **state) {
        struct enroll_sources s = { 0 };
        struct vrrp_ip a, neighbour;
        unsigned hold;

        (void)state;
        assert_int_equal(vrrp_ip_parse("fd00:1::1", &a), 0);
        assert_int_equal(vrrp_ip_parse("fd00:1::2", &neighbour), 0);
        assert_non_null(enroll_source_enter(&s, a, 1000000000, &hold));
        enroll_source_leave(&s, a, true, 1000000000);
        assert_non_null(enroll_source_enter(&s, neighbour, 1000000000, &hold));
        assert_int_equal(hold, 0);
        assert_non_null(enroll_source_enter(&s, a, 1000000000, &hold));
        assert_int_equal(hold, 1);
}

static void test_only_the_source_of_wrong_tries_waits(void **state) {
        const struct vrrp_ip bad = address_of(htonl(0x0a000001)), good = address_of(htonl(0x0a000002));
        static const unsigned holds[] = { 1, 2, 4, 8, 16, 32, 64, 64, 64 };
        struct enroll_sources s = { 0 };
        int64_t now = 1000000000;
        unsigned hold;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(holds); i++) {
                assert_non_null(enroll_source_enter(&s, bad, now, &hold));
                assert_int_equal(hold, 0);
                enroll_source_leave(&s, bad, true, now);
                assert_true(enroll_sources_holding(&s, now));
                assert_non_null(enroll_source_enter(&s, bad, now, &hold));
                assert_int_equal(hold, holds[i]);
                enroll_source_leave(&s, bad, false, now);
                assert_non_null(enroll_source_enter(&s, good, now, &hold));
                assert_int_equal(hold, 0);
                enroll_source_leave(&s, good, false, now);
                now += holds[i] * INT64_C(1000000);
                assert_false(enroll_sources_holding(&s, now));
        }
        now += 601 * INT64_C(1000000);
        assert_non_null(enroll_source_enter(&s, bad, now, &hold));
        enroll_source_leave(&s, bad, true, now);
        assert_non_null(enroll_source_enter(&s, bad, now, &hold));
        assert_int_equal(hold, 1);
}

static void test_one_source_cannot_take_all_places(void **state) {
        const struct vrrp_ip a = address_of(htonl(0x0a000001));
        struct enroll_sources s = { 0 };
        unsigned hold;

        (void)state;
        assert_non_null(enroll_source_enter(&s, a, 1, &hold));
        assert_non_null(enroll_source_enter(&s, a, 1, &hold));
        assert_null(enroll_source_enter(&s, a, 1, &hold));
        enroll_source_leave(&s, a, false, 1);
        assert_non_null(enroll_source_enter(&s, a, 1, &hold));
        /* many addresses push out those that owe nothing, never one that is held */
        enroll_source_leave(&s, a, false, 1);
        enroll_source_leave(&s, a, true, 1);
        for (uint32_t i = 0; i < 1000; i++) {
                struct vrrp_ip other = address_of(htonl(0x0b000000 + i));

                assert_non_null(enroll_source_enter(&s, other, 2 + i, &hold));
                enroll_source_leave(&s, other, false, 2 + i);
        }
        assert_non_null(enroll_source_enter(&s, a, 1003, &hold));
        assert_int_equal(hold, 1);
}

/* Waiting for one's own wrong tries must never become waiting for those of others. */
static void test_many_held_sources_do_not_lock_others_out(void **state) {
        const struct vrrp_ip first = address_of(htonl(0x0a000000)),
                             last = address_of(htonl(0x0a000000 + ENROLL_SOURCES - 1));
        const struct vrrp_ip honest = address_of(htonl(0x0b000000));
        struct enroll_sources s = { 0 };
        unsigned hold;

        (void)state;
        for (uint32_t i = 0; i < ENROLL_SOURCES; i++) {
                struct vrrp_ip bad = address_of(htonl(0x0a000000 + i));

                assert_non_null(enroll_source_enter(&s, bad, 1000 + i, &hold));
                enroll_source_leave(&s, bad, true, 1000 + i);
        }
        assert_non_null(enroll_source_enter(&s, honest, 5000, &hold));
        assert_int_equal(hold, 0);
        /* the one that had waited longest is forgiven for it, the others still wait */
        assert_non_null(enroll_source_enter(&s, last, 5000, &hold));
        assert_int_equal(hold, 1);
        assert_non_null(enroll_source_enter(&s, first, 5000, &hold));
        assert_int_equal(hold, 0);
}

static struct etcd_members named(const char *a, const char *b, const char *c) {
        const char *names[] = { a, b, c };
        struct etcd_members m = { 0 };

        for (size_t i = 0; i < 3 && names[i]; i++)
                snprintf(m.v[m.n++].name, sizeof m.v[0].name, "%s", names[i]);
        return m;
}

static void test_positions_are_the_smallest_free(void **state) {
        struct etcd_members one = named("n1", NULL, NULL), two = named("n1", "n3", NULL);
        struct enroll_positions p = { 0 };

        (void)state;
        assert_int_equal(enroll_position_pick(&p, &one, "n2", "172.18.0.2", 1000), 1);
        assert_int_equal(enroll_position_pick(&p, &one, "n3", "172.18.0.3", 1001), 2); /* n2 is on its way */
        assert_int_equal(enroll_position_pick(&p, &one, "n2", "172.18.0.2", 1002), 1); /* resumed */
        assert_int_equal(enroll_position_pick(&p, &two, "n4", "172.18.0.4", 1000 + 3599), 3);
        /* n2 and n4 never came: after an hour theirs are free again */
        assert_int_equal(enroll_position_pick(&p, &two, "n5", "172.18.0.5", 1000 + 3599 + 3600), 1);
        p.n = 0; /* another master, that handed none out */
        assert_int_equal(enroll_position_pick(&p, &two, "n4", "172.18.0.4", 0), 2);
}

/* Cloned machines have one name: the second must not come in while no list of members shows the first. */
static void test_one_name_joins_from_one_address_at_a_time(void **state) {
        struct etcd_members one = named("n1", NULL, NULL), learner = named("n1", "", NULL);
        struct etcd_members both = named("n1", "n2", NULL);
        struct enroll_positions p = { 0 };

        (void)state;
        snprintf(learner.v[1].peer_url, sizeof learner.v[1].peer_url, "https://172.18.0.2:2380");
        assert_null(enroll_position_rival(&p, &one, "n2", "172.18.0.2", 1000));
        enroll_position_pick(&p, &one, "n2", "172.18.0.2", 1000);
        assert_null(enroll_position_rival(&p, &one, "n2", "172.18.0.2", 1001)); /* resumed */
        assert_null(enroll_position_rival(&p, &one, "n3", "172.18.0.3", 1001));
        assert_ptr_equal(enroll_position_rival(&p, &one, "n2", "172.18.0.3", 1001), &p.v[0]);
        assert_ptr_equal(enroll_position_rival(&p, &learner, "n2", "172.18.0.3", 1500), &p.v[0]);
        assert_null(enroll_position_rival(&p, &one, "n2", "172.18.0.3", 1500));  /* gave up */
        assert_null(enroll_position_rival(&p, &both, "n2", "172.18.0.2", 1001)); /* told by its name */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_clocks_are_compared_with_an_interval),
                cmocka_unit_test(test_each_ipv6_address_is_a_source),
                cmocka_unit_test(test_only_the_source_of_wrong_tries_waits),
                cmocka_unit_test(test_one_source_cannot_take_all_places),
                cmocka_unit_test(test_many_held_sources_do_not_lock_others_out),
                cmocka_unit_test(test_positions_are_the_smallest_free),
                cmocka_unit_test(test_one_name_joins_from_one_address_at_a_time),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
