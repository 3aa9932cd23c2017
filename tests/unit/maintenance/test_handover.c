/* Who gets a master's roles, and which Leases it may release. tests/net/test_handover.sh has the steps. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/maintenance/witness.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NONE = -1 };

/* A letter for each member. M: a healthy master; x: it leaves; b: busy; s: slow; m: without its API server;
 * w: a witness; d: dead; l: a learner; e: a master with an external etcd. */
static struct handover_masters masters_of(const char *letters) {
        struct handover_masters all = { 0 };

        for (const char *k = letters; *k; k++)
                all.v[all.n++] = (struct handover_master){ .probe = { .witness = *k == 'w',
                                                                      .votes = !strchr("le", *k),
                                                                      .in_sync = !strchr("dle", *k),
                                                                      .serves = strchr("Mxbse", *k) != NULL },
                                                           .leaves = *k == 'x',
                                                           .busy = *k == 'b',
                                                           .slow = *k == 's' };
        return all;
}

static void assert_chosen(const char *letters, const struct handover_masters *all,
                          const struct handover_master *chosen, long wanted) {
        const long got = chosen ? chosen - all->v : NONE;

        if (got != wanted)
                fail_msg("%s: chose %ld instead of %ld", letters, got, wanted);
}

static void test_roles_go_to_a_healthy_master_that_stays(void **) {
        static const struct {
                const char *masters;
                long leader, leader_for_defragmentation, server;
        } rows[] = {
                { "xMM", 1, 1, 1 },        { "xxM", 2, 2, 2 },          { "xdM", 2, 2, 2 },
                { "xbM", 2, 2, 2 },        { "xsM", 2, 2, 2 },          { "xmM", 2, 2, 2 },
                { "xwm", 2, 2, NONE },     { "xmb", 2, 2, 2 },          { "xsw", 2, 2, 1 },
                { "xsd", NONE, 1, 1 },     { "xld", NONE, NONE, NONE }, { "xxx", NONE, NONE, NONE },
                { "x", NONE, NONE, NONE }, { "xde", NONE, NONE, 2 },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const char *letters = rows[i].masters;
                const struct handover_masters all = masters_of(letters);

                assert_chosen(letters, &all, handover_successor(&all, HANDOVER_WITNESS), rows[i].leader);
                assert_chosen(letters, &all, handover_successor(&all, HANDOVER_SLOW),
                              rows[i].leader_for_defragmentation);
                assert_chosen(letters, &all, handover_server(&all), rows[i].server);
        }
}

static void test_a_witness_yields_unless_writes_need_it(void **) {
        static const struct {
                const char *masters;
                long leader;
        } rows[] = {
                { "Mmw", 0 },    { "wmMl", 2 },   { "wdmmm", 2 },  { "Mdw", NONE },
                { "Mlw", NONE }, { "Mww", NONE }, { "Msw", NONE }, { "Mxw", NONE },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct handover_masters all = masters_of(rows[i].masters);

                assert_chosen(rows[i].masters, &all, witness_successor(&all), rows[i].leader);
        }
}

static bool is_held_on_host1(const char *holder) {
        CLEANUP(jread_decref) json_t *lease = json_pack("{s:{s:s*}}", "spec", "holderIdentity", holder);

        assert_non_null(lease);
        return handover_lease_is_held_on(lease, "host1");
}

static void test_only_the_own_host_name_matches(void **) {
        static const char *const others[] = {
                "host2_5c0e6a1f", "host10_5c0e6a1f", "host1_b_5c0e6a1f", "host1", "host", "", NULL
        };

        assert_true(is_held_on_host1("host1_5c0e6a1f"));
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_false(is_held_on_host1(others[i]));
}

static void test_the_host_name_must_be_unique(void **) {
        assert_true(handover_host_is_unique("a.example.com", "a", 3, 3));
        assert_true(handover_host_is_unique("a", "a", 3, 2));
        assert_false(handover_host_is_unique("a", "a", 2, 3));
        /* Without the identity Leases or the list of masters, only node names are known to be unique. */
        assert_true(handover_host_is_unique("A", "a", 0, 3));
        assert_false(handover_host_is_unique("localhost", "a", 0, 3));
        assert_false(handover_host_is_unique("localhost", "a", 3, 0));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_roles_go_to_a_healthy_master_that_stays),
                cmocka_unit_test(test_a_witness_yields_unless_writes_need_it),
                cmocka_unit_test(test_only_the_own_host_name_matches),
                cmocka_unit_test(test_the_host_name_must_be_unique),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
