/* Which nodes `status` names because their addresses are not approved. */
#include "agent/lifecycle/recheck/approvals.h"
#include "tests/unit/tree_file.h"

enum { FIRST_US = 1, CONFIRMED_US = FIRST_US + APPROVALS_CONFIRM_US };

static void test_a_claim_counts_only_if_it_lasts(void **state) {
        struct node_claim v[] = { { "w1", "192.0.2.21", "", "", "" }, { "w1", "2001:db8::21", "", "", "" } };
        const struct node_claims claims = { .v = v, .n = 2 }, none = {};
        CLEANUP(approvals_done) struct approvals a = {};

        (void)state;
        assert_true(approvals_observe(&a, &claims, "m1", FIRST_US));
        assert_false(approvals_observe(&a, &none, "m1", FIRST_US + 1));
        assert_true(approvals_observe(&a, &claims, "m1", CONFIRMED_US));
        assert_int_equal(a.cluster.n, 0);
        assert_false(approvals_observe(&a, &claims, "m1", CONFIRMED_US + APPROVALS_CONFIRM_US));
        assert_int_equal(a.cluster.n, 1);
        assert_contains(a.cluster.v->message, "`triarch node approve w1` on a master");
        assert_string_equal(a.cluster.v->command, "");
}

static void test_refusals_and_this_master(void **state) {
        struct node_claim v[] = { { "m1", "192.0.2.77", "", "", "" },
                                  { "w1", "192.0.2.21", "", "", "" },
                                  { "w1", "192.0.2.100", "is a VIP", "", "The remedy" } };
        const struct node_claims claims = { .v = v, .n = 3 };
        CLEANUP(approvals_done) struct approvals a = {};

        (void)state;
        approvals_observe(&a, &claims, "m1", FIRST_US);
        approvals_observe(&a, &claims, "m1", CONFIRMED_US);
        assert_int_equal(a.own.n, 1);
        assert_int_equal(a.cluster.n, 1);
        assert_contains(a.cluster.v->message, "192.0.2.100 is a VIP");
        assert_contains(a.cluster.v->message, "The remedy");
}

static void test_many_nodes_share_one_message(void **state) {
        enum { NODES = 1000 };
        CLEANUP(node_claims_done)
        struct node_claims claims = { .v = calloc(NODES, sizeof(struct node_claim)), .n = NODES };
        CLEANUP(approvals_done) struct approvals a = {};
        char nodes[NODE_FINDING_TEXT];

        (void)state;
        assert_non_null(claims.v);
        for (size_t i = 0; i < NODES; i++)
                snprintf(claims.v[i].node, sizeof claims.v[i].node, "w%zu", i);
        approvals_observe(&a, &claims, "m1", FIRST_US);
        approvals_observe(&a, &claims, "m1", CONFIRMED_US);
        assert_contains(a.cluster.v->message, "1000 kubelets");
        assert_true(node_findings_nodes(&a.cluster, 0, nodes));
        assert_contains(nodes, "w7 and 120 more");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_claim_counts_only_if_it_lasts),
                cmocka_unit_test(test_refusals_and_this_master),
                cmocka_unit_test(test_many_nodes_share_one_message),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
