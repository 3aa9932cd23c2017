#include "agent/state/members/lost.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct vrrp_list_member host(unsigned n, uint64_t id) {
        struct vrrp_list_member m = { .id = id };
        char address[32];

        snprintf(m.name, sizeof m.name, "host%u", n);
        snprintf(address, sizeof address, "fd00::%u", n);
        assert_int_equal(vrrp_ip_parse(address, &m.address), 0);
        return m;
}

static struct vrrp_list hosts(unsigned first, size_t n) {
        struct vrrp_list l = { .gen = 3, .n = n };

        for (unsigned i = 0; i < n; i++)
                l.v[i] = host(first + i, first + i);
        return l;
}

static void test_the_survivor_stays_who_it_is(void **state) {
        struct vrrp_list last = hosts(1, 3), list;
        struct vrrp_list_member self = host(2, 99);
        struct lost g = { 0 };

        (void)state;
        last.v[1].witness = true;
        assert_int_equal(lost_plan(&g, &last, &self, 0, &list), 0);
        assert_true(list.n == 1 && list.v[0].id == 2 && list.v[0].witness);
        assert_true(list.gen >= last.gen + 1000); /* with a clock at 1970 */
        assert_int_equal(g.since, list.gen);
        assert_int_equal(lost_find(&g, "host1"), 0);
        assert_int_equal(lost_find(&g, "Host1"), 0);
        assert_int_equal(lost_find(&g, "fd00:0::3"), 1);
        assert_int_equal(lost_find(&g, "host2"), -1);
}

/* Killed before its list was written, and after. */
static void test_a_repeated_recovery_forgets_nobody(void **state) {
        struct vrrp_list last = hosts(1, 3), list, next;
        struct lost g = { 0 };

        (void)state;
        assert_int_equal(lost_plan(&g, &last, &last.v[0], 50000, &list), 0);
        assert_true(list.gen > 50000); /* that of a recovery by 0.7.0 at this time */
        assert_int_equal(lost_plan(&g, &last, &last.v[0], 50000, &list), 0);
        assert_int_equal(lost_plan(&g, &list, &last.v[0], 0, &next), 0);
        assert_true(next.gen > list.gen);
        assert_int_equal(g.n, 2);
        assert_int_equal(g.v[1].knows.n, 3);
}

static uint64_t recovered_generation(const struct vrrp_list *last, size_t master, uint64_t now_s) {
        struct lost g = { 0 };
        struct vrrp_list list;

        assert_int_equal(lost_plan(&g, last, &last->v[master], now_s, &list), 0);
        assert_true(list.gen >= last->gen + 1000);
        return list.gen;
}

/* The second master may have missed changes of the list. A clock at 1970 does not order the two. */
static void test_two_recoveries_never_tie(void **state) {
        enum { JOINS = 2 * LOST_MAX };
        static const uint64_t times[] = { 0, 1800000000 }, missed[] = { 0, 1, 2, 64, 1023 };
        struct vrrp_list stale = hosts(1, LOST_MAX), last = stale;

        (void)state;
        for (size_t t = 0; t < ARRAY_SIZE(times); t++)
                for (size_t m = 0; m < ARRAY_SIZE(missed); m++)
                        for (size_t pair = 0; pair < last.n * stale.n; pair++) {
                                const size_t a = pair / stale.n, b = pair % stale.n;
                                uint64_t first, second;

                                last.gen = stale.gen + missed[m];
                                first = recovered_generation(&last, a, times[t]);
                                second = recovered_generation(&stale, b, times[t]);
                                if (missed[m] > 0 || a != b)
                                        assert_true(first + JOINS < second || second + JOINS < first);
                        }
}

static void test_the_later_recovery_wins(void **state) {
        struct vrrp_list stale = hosts(1, LOST_MAX), last = stale;

        (void)state;
        last.gen = 1023;
        for (uint64_t now = 1800000000; now < 1800000100; now++)
                assert_true(recovered_generation(&last, last.n - 1, now) <
                            recovered_generation(&stale, 0, now + 1));
        assert_true(recovered_generation(&last, last.n - 1, UINT32_MAX) < UINT64_C(1)
                                                                                  << 53); /* exact in JSON */
}

static void test_the_longest_list(void **state) {
        struct vrrp_list last = hosts(1, LOST_MAX), more = hosts(50, 1), list;
        struct vrrp_list_member self = host(99, 99);
        CLEANUP(freep) char *text = NULL;
        struct lost g = { 0 }, read;

        (void)state;
        assert_int_equal(lost_plan(&g, &last, &self, 0, &list), 0);
        assert_non_null(text = lost_render(&g));
        assert_int_equal(lost_parse(text, strlen(text), &read), 0);
        assert_true(read.n == LOST_MAX && read.since == g.since && read.old_key == LOST_KEY_DUE);
        assert_string_equal(read.v[LOST_MAX - 1].member.name, "host16");
        *strstr(text, "0000000000000001") = 'f'; /* a machine that is not in its own list */
        assert_int_equal(lost_parse(text, strlen(text), &read), -EBADMSG);
        assert_int_equal(lost_plan(&g, &more, &self, 0, &list), -E2BIG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_survivor_stays_who_it_is),
                cmocka_unit_test(test_a_repeated_recovery_forgets_nobody),
                cmocka_unit_test(test_two_recoveries_never_tie),
                cmocka_unit_test(test_the_later_recovery_wins),
                cmocka_unit_test(test_the_longest_list),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
