/* The facts that the survey gives the rule, and its choice of the nodes of a batch. */
#include "agent/lifecycle/drain/replicas.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"

#define POD(name, node, metadata, condition)                                                                 \
        "{'metadata': {'namespace': 'a', 'name': '" name "', " metadata                                      \
        "'creationTimestamp': '2020-01-01T00:00:00Z', "                                                      \
        "'ownerReferences': [{'kind': 'StatefulSet', 'name': 'db', 'controller': true}]}, "                  \
        "'spec': {'nodeName': '" node "'}, 'status': {'phase': 'Running', 'conditions': [" condition "]}}"
#define READY   "{'type': 'Ready', 'status': 'True'}"
#define NO_NODE "{'type': 'PodScheduled', 'status': 'False'}"
#define DB_0    POD("db-0", "n1", "", READY)
#define DB_1    POD("db-1", "n2", "", READY)
#define DB_2    POD("db-2", "n3", "", READY)
#define SET     "{'spec': {'replicas': 3}}"

static struct kube_script script;
static struct sequence_node nodes[3];
static struct rule_facts facts;

static void forget_facts(void) {
        survey_table_done(&facts.applications);
        facts = (struct rule_facts){ .now_s = time(NULL), .limit_s = RULE_LIMIT_S, .self.node = "n1" };
}

/* Surveys the first of the nodes n1, n2 and n3 for a drain. */
static int survey(void *root, size_t n_nodes) {
        static const char *const names[] = { "n1", "n2", "n3" };
        struct error e;
        int r;

        forget_facts();
        for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
                nodes[i] = (struct sequence_node){ .name = names[i], .drains = true };
        r = replicas_survey(script_begin(&script, root), nodes, n_nodes, &facts, &e);
        script_end(&script);
        return r;
}

static const struct rule_application *database(void) {
        assert_int_equal(facts.applications.n, 1);
        return facts.applications.v[0];
}

static void add_first_node(const char *controller) {
        script_add_list(&script, DB_0);
        script_add_list(&script, controller);
}

static void test_a_batch_does_not_take_a_majority(void **state) {
        server_make_pki(*state);
        add_first_node(SET);
        script_add_list(&script, DB_1);
        script_add_list(&script, "");
        script_add_list(&script, DB_0 "," DB_1 "," DB_2);
        assert_int_equal(survey(*state, 3), 0);
        assert_false(nodes[0].postponed);
        assert_true(nodes[1].postponed);
        assert_false(nodes[2].postponed);
        assert_int_equal(database()->here, 1);
        /* Its pods lack the label of a StatefulSet, as those of an operator may. */
        assert_null(strstr(script.server.asked, "labelSelector"));
}

static void test_a_node_that_was_not_surveyed_is_postponed(void **state) {
        server_make_pki(*state);
        script_add(&script, SCRIPT_REFUSAL);
        assert_true(survey(*state, 2) < 0);
        assert_true(nodes[1].postponed);
}

static void test_a_pod_that_stops_on_the_first_node_is_missing_for_the_others(void **state) {
        server_make_pki(*state);
        script_add_list(&script, "");
        script_add_list(&script, DB_1);
        script_add_list(&script, SET);
        script_add_list(&script,
                        POD("db-0", "n1", "'deletionTimestamp': '2020-01-02T00:00:00Z', ", READY) "," DB_1);
        assert_int_equal(survey(*state, 2), 0);
        assert_string_equal(database()->missing[REPLICA_TERMINATING].pod, "db-0");
}

static void test_a_replica_may_wait_for_a_node_that_is_down(void **state) {
        server_make_pki(*state);
        for (int is_down = 0; is_down < 2; is_down++) {
                add_first_node(SET);
                script_add_list(&script, DB_0 "," POD("db-1", "", "", NO_NODE));
                script_add_list(&script, is_down ? "{}" : "{'status': {'conditions': [" READY "]}}");
                assert_int_equal(survey(*state, 1), 0);
                assert_int_equal(facts.node_away, is_down);
        }
}

static void test_only_a_rolling_update_restarts_more_pods(void **state) {
        static const struct {
                const char *strategy;
                bool updating;
        } rows[] = {
                { "'type': 'RollingUpdate'", true },
                { "'type': 'RollingUpdate', 'rollingUpdate': {'partition': 2}", false },
                { "'type': 'OnDelete'", false },
        };
        char set[256];

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                snprintf(set, sizeof set,
                         "{'spec': {'replicas': 3, 'updateStrategy': {%s}}, "
                         "'status': {'currentRevision': 'a', 'updateRevision': 'b', 'updatedReplicas': 1}}",
                         rows[i].strategy);
                add_first_node(set);
                script_add_list(&script, DB_0);
                assert_int_equal(survey(*state, 1), 0);
                assert_int_equal(database()->updating, rows[i].updating);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_batch_does_not_take_a_majority),
                tmp_test(test_a_node_that_was_not_surveyed_is_postponed),
                tmp_test(test_a_pod_that_stops_on_the_first_node_is_missing_for_the_others),
                tmp_test(test_a_replica_may_wait_for_a_node_that_is_down),
                tmp_test(test_only_a_rolling_update_restarts_more_pods),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
