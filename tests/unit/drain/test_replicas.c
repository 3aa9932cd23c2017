/* The facts that the survey gives the rule, and its choice of the nodes of a batch. */
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/drain/replicas.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"
#include <ctype.h>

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
#define EVENT(message)                                                                                       \
        "{'reason': 'FailedCreate', 'involvedObject': {'kind': 'StatefulSet'}, 'lastTimestamp': '%s', "      \
        "'message': '" message "'}"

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
        script_add_list(&script, POD("db-0", "n1", "'deletionTimestamp': '2020-01-02T00:00:00Z', ",
                                     READY) "," DB_1 "," DB_2);
        assert_int_equal(survey(*state, 2), 0);
        assert_string_equal(database()->missing[REPLICA_TERMINATING].pod, "db-0");
}

static void test_a_replica_may_wait_for_a_node_that_is_down(void **state) {
        server_make_pki(*state);
        for (int is_down = 0; is_down < 2; is_down++) {
                add_first_node(SET);
                script_add_list(&script, DB_0 "," POD("db-1", "", "", NO_NODE) "," DB_2);
                script_add_list(&script, is_down ? "{}" : "{'status': {'conditions': [" READY "]}}");
                assert_int_equal(survey(*state, 1), 0);
                assert_int_equal(facts.node_away, is_down);
        }
}

static void test_a_surplus_or_terminating_pod_is_not_ready_for_the_rule(void **state) {
        server_make_pki(*state);
        add_first_node("{'spec': {'replicas': 3}, 'status': {'readyReplicas': 3}}");
        script_add_list(&script,
                        DB_0 "," POD("db-1", "n2", "'deletionTimestamp': '2020-01-02T00:00:00Z', ",
                                     READY) "," POD("db-2", "n3", "", "") "," POD("db-3", "n4", "", READY));
        assert_int_equal(survey(*state, 1), 0);
        assert_int_equal(database()->pods, 3);
        assert_int_equal(database()->ready, 1);
}

#define ROLLING      "'updateStrategy': {'type': 'RollingUpdate'}, "
#define PARALLEL     "'podManagementPolicy': 'Parallel', "
#define PAUSE        "'minReadySeconds': 40, "
#define PARTITION(n) "'updateStrategy': {'type': 'RollingUpdate', 'rollingUpdate': {'partition': " n "}}, "

/* Appends a pod of db. `kind` is o for outdated, or u for updated; in capitals, it is not ready. */
static void append_pod(char *out, size_t size, int ordinal, char kind, int64_t changed_s) {
        char changed[TIME_TEXT_SIZE];

        text_append(out, size,
                    "%s{'metadata': {'namespace': 'a', 'name': 'db-%d', 'labels': "
                    "{'controller-revision-hash': '%c'}, "
                    "'ownerReferences': [{'kind': 'StatefulSet', 'name': 'db', 'controller': true}]}, "
                    "'spec': {'nodeName': 'n%d'}, "
                    "'status': {'phase': '%s', 'conditions': [{'type': 'Ready', 'status': '%s', "
                    "'lastTransitionTime': '%s'}]}}",
                    *out ? "," : "", ordinal, tolower(kind), 3 - ordinal,
                    isupper(kind) ? "Pending" : "Running", isupper(kind) ? "False" : "True",
                    time_text((struct timespec){ .tv_sec = changed_s }, changed));
}

/* Surveys the node of db-2. */
static void survey_update(void *root, const char *spec, const char *kinds, int64_t changed_s) {
        char own[512] = "", all[1536] = "", set[512];

        append_pod(own, sizeof own, 2, kinds[2], changed_s);
        for (int i = 0; i < 3; i++)
                append_pod(all, sizeof all, i, kinds[i], changed_s);
        snprintf(set, sizeof set,
                 "{'spec': {%s'replicas': 3}, 'status': {'currentRevision': 'u', 'updateRevision': 'u'}}",
                 spec);
        script_add_list(&script, own);
        script_add_list(&script, set);
        script_add_list(&script, all);
        assert_int_equal(survey(root, 1), 0);
}

static void test_an_update_that_is_about_to_replace_a_pod(void **state) {
        static const struct {
                const char *spec, *pods;
                int64_t age_s;
                bool updating, pauses;
        } rows[] = {
                { ROLLING, "oou", 0, true, false },
                { ROLLING PAUSE, "oou", 0, true, true },
                { ROLLING PAUSE, "uuu", 0, false, false },
                { ROLLING PAUSE, "uou", 0, true, true }, /* a rollback */
                { PARTITION("1") PAUSE, "uou", 0, true, true },
                { PARTITION("2") PAUSE, "oou", 0, false, false },
                { ROLLING PAUSE, "Oou", 0, false, false },
                { ROLLING PAUSE PARALLEL, "Oou", 0, true, true },
                { ROLLING PAUSE PARALLEL, "oUu", 0, false, false },
                { "'updateStrategy': {'type': 'OnDelete'}, " PAUSE, "oou", 0, true, false },
                { "'updateStrategy': {'type': 'OnDelete'}, " PAUSE, "oou", RULE_SKEW_S, false, false },
                { "'updateStrategy': {'type': 'OnDelete'}, " PAUSE, "ooo", 0, false, false },
        };

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const int64_t changed_s = time(NULL) - rows[i].age_s;

                survey_update(*state, rows[i].spec, rows[i].pods, changed_s);
                if (database()->updating != rows[i].updating ||
                    database()->resumes_s != (rows[i].pauses ? changed_s + 80 : 0))
                        fail_msg("row %zu", i);
        }
}

static void test_a_spec_that_the_controller_has_not_seen_may_be_an_update(void **state) {
        server_make_pki(*state);
        add_first_node("{'metadata': {'generation': 2}, 'spec': {" ROLLING
                       "'replicas': 0}, 'status': {'observedGeneration': 1, 'updateRevision': 'u'}}");
        script_add_list(&script, "");
        assert_int_equal(survey(*state, 1), 0);
        assert_true(database()->updating);
}

static void test_a_pod_that_starts_on_the_node_counts_only_in_an_update(void **state) {
        server_make_pki(*state);
        survey_update(*state, ROLLING, "ooU", time(NULL));
        assert_int_equal(database()->unready_here, 1);
        assert_string_equal(database()->missing[REPLICA_DOWN].pod, "db-2");
        survey_update(*state, ROLLING, "uuU", time(NULL));
        assert_int_equal(database()->unready_here, 0);
        assert_string_equal(database()->missing[REPLICA_DOWN].pod, "");
}

static void test_only_the_latest_refusal_counts(void **state) {
        static const struct {
                int64_t quota_age_s, webhook_age_s;
                const char *refusal;
        } rows[] = { { 1, 9, "exceeded quota: q" },
                     { 9, 1, "failed calling webhook ?" },
                     { 3000, 3000, "" } };
        char quota[TIME_TEXT_SIZE], webhook[TIME_TEXT_SIZE];

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                add_first_node(SET);
                script_add_list(&script, DB_0 "," DB_1);
                script_add_json(
                        &script,
                        "{'metadata': {}, 'items': [" EVENT(
                                "pods db-2 is forbidden: exceeded quota: "
                                "q") "," EVENT("failed calling webhook \\u001b") "]}",
                        time_text((struct timespec){ .tv_sec = time(NULL) - rows[i].quota_age_s }, quota),
                        time_text((struct timespec){ .tv_sec = time(NULL) - rows[i].webhook_age_s },
                                  webhook));
                assert_int_equal(survey(*state, 1), 0);
                assert_string_equal(database()->refusal, rows[i].refusal);
                assert_int_equal(database()->over_quota, i == 0);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_batch_does_not_take_a_majority),
                tmp_test(test_a_node_that_was_not_surveyed_is_postponed),
                tmp_test(test_a_pod_that_stops_on_the_first_node_is_missing_for_the_others),
                tmp_test(test_a_replica_may_wait_for_a_node_that_is_down),
                tmp_test(test_a_surplus_or_terminating_pod_is_not_ready_for_the_rule),
                tmp_test(test_an_update_that_is_about_to_replace_a_pod),
                tmp_test(test_a_spec_that_the_controller_has_not_seen_may_be_an_update),
                tmp_test(test_a_pod_that_starts_on_the_node_counts_only_in_an_update),
                tmp_test(test_only_the_latest_refusal_counts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
