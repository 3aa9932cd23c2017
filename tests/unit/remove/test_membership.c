/* Who may be removed or replaced. */
#include "tests/unit/tmpdir.h"

#include "agent/lifecycle/remove/membership.h"
#include <errno.h>

/* A letter a master: up, down, learner, witness, api server down, silent agent, bad disk, own agent
 * down. */
static struct membership roster_of(const char *letters) {
        struct membership r = { .n = strlen(letters) };
        struct membership_count n;

        for (size_t i = 0; i < r.n; i++) {
                char c = letters[i];

                r.v[i] = (struct membership_master){ .who = { .id = 0xab0 + i, .witness = c == 'w' },
                                                     .learner = c == 'l',
                                                     .up = !strchr("dl", c),
                                                     .answers = c != 'd',
                                                     .serves = strchr("usbo", c),
                                                     .self = c == 'o',
                                                     .delay.ms = c == 'b' ? 1500 : 2,
                                                     .unreachable = strchr("dso", c) };
                snprintf(r.v[i].who.name, sizeof r.v[i].who.name, "n%zu", i + 1);
                snprintf(r.v[i].who.address, sizeof r.v[i].who.address, "fd00::%zu", i + 1);
        }
        n = membership_count(&r, NULL);
        r.agreed = n.up >= n.needed;
        return r;
}

static void expect(const char *letters, int r, const struct error *e, const char *words) {
        if (words ? r != -EBUSY || !strstr(e->message, words) : r != 0)
                fail_msg("%s: %s", letters, r ? e->message : "allowed");
}

static void test_the_first_of_these(void **state) {
        static const struct {
                const char *letters, *remove, *replace; /* words of the refusal */
        } cases[] = {
                { "duu", NULL, NULL },
                { "uuu", NULL, NULL },
                { "duw", NULL, NULL },
                { "uu", NULL, NULL },
                { "lu", NULL, NULL },
                { "daa", NULL, NULL },
                { "udu", "n2 is down", "triarch master replace n2" },
                { "udul", "1 of 2", "n2 is down" },
                { "ddu", "triarch recover", "triarch recover" },
                { "du", "triarch recover", "triarch recover" },
                { "dduuu", NULL, "triarch master remove n2" },
                { "uudu", NULL, "n3 is down" },
                { "uuudd", "2 of 4", "n5 is down" },
                { "uub", "replace n3 first", NULL },
                { "buu", NULL, NULL },
                { "bbb", NULL, NULL },
                { "dub", NULL, NULL },
                { "uuub", NULL, NULL },
                { "uuubd", "replace n4 first", "n5 is down" },
                { "usu", "agent on n2", NULL },
                { "uou", "agent on n2", NULL },
                { "dou", NULL, NULL },
                { "uo", NULL, NULL },
                { "uouu", NULL, NULL },
                { "uaw", "only API server", NULL },
                { "uw", "last master", NULL },
                { "u", "last master", NULL },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct membership r = roster_of(cases[i].letters);
                struct error e;

                expect(cases[i].letters, membership_may_remove(&r, r.v, &e), &e, cases[i].remove);
                expect(cases[i].letters, membership_may_replace(&r, r.v, false, &e), &e, cases[i].replace);
        }
}

static void test_no_removal_loses_the_quorum(void **state) {
        (void)state;
        for (int n = 2; n <= 7; n++)
                for (unsigned up = 0; up < 1u << n; up++) {
                        bool safe = 2 * __builtin_popcount(up) > n && 2 * __builtin_popcount(up >> 1) > n - 1;
                        char letters[8] = "";
                        struct membership r;

                        for (int i = 0; i < n; i++)
                                letters[i] = up >> i & 1 ? 'u' : 'd';
                        r = roster_of(letters);
                        assert_int_equal(membership_may_remove(&r, r.v, NULL) == 0, safe);
                }
}

static void test_the_undo_of_a_join(void **state) {
        static const struct {
                const char *letters, *refusal;
                bool external;
        } cases[] = {
                { "uu", NULL, false },          { "duu", NULL, false },        { "us", NULL, false },
                { "ua", NULL, false },          { "lud", "no quorum", false }, { "luud", NULL, false },
                { "uud", "n3 is down", false }, { "uud", NULL, true },         { "u", "last master", false },
                { "uw", "last master", false }, { "u", "last master", true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct membership r = roster_of(cases[i].letters);
                struct error e;

                r.external = cases[i].external;
                expect(cases[i].letters, membership_may_undo_join(&r, r.v, &e), &e, cases[i].refusal);
        }
}

static void test_spellings(void **state) {
        static const char *const words[] = { "n2", "N2", "fd00::2", "FD00:0::02", "ab1", "0000000000000AB1" };
        struct membership r = roster_of("uuu");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                assert_ptr_equal(membership_find(&r, words[i]), &r.v[1]);
        assert_null(membership_find(&r, ""));
        assert_null(membership_find(&r, "n"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_first_of_these),
                cmocka_unit_test(test_no_removal_loses_the_quorum),
                cmocka_unit_test(test_the_undo_of_a_join),
                cmocka_unit_test(test_spellings),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
