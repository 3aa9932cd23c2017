/* The survey's objects, selectors and local claims, and the effect of an outage on the applications. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/drain/impact.h"
#include "agent/lifecycle/drain/selector.h"
#include "tests/unit/kube_objects.h"

#define OWNER(kind, name) "'ownerReferences': [{'kind': '" kind "', 'name': '" name "', 'controller': true}]"
#define EXPRESSION(key, op, values)                                                                          \
        "{'matchExpressions': [{'key': '" key "', 'operator': '" op "', 'values': [" values "]}]}"
#define AFFINITY(terms) "'nodeAffinity': {'required': {'nodeSelectorTerms': [" terms "]}}"
#define ON_N1           EXPRESSION("host", "In", "'n1'")

static void test_roles_and_applications(void **state) {
        static const struct {
                const char *metadata, *phase, *application;
                enum survey_role role;
        } rows[] = {
                { OWNER("ReplicaSet", "my-web-5d") ", 'labels': {'pod-template-hash': '5d'}", "Running",
                  "Deployment a/my-web", SURVEY_POD_REPLICA },
                { OWNER("ReplicaSet", "my-web"), "Running", "ReplicaSet a/my-web", SURVEY_POD_REPLICA },
                { OWNER("Database", "db"), "Pending", "Database a/db", SURVEY_POD_REPLICA },
                { OWNER("DaemonSet", "logs"), "Running", "DaemonSet a/logs", SURVEY_POD_DAEMON },
                { OWNER("Job", "once"), "Running", "Job a/once", SURVEY_POD_JOB },
                { OWNER("Job", "once"), "Succeeded", "Job a/once", SURVEY_POD_FINISHED },
                { OWNER("Node", "n1") ", 'annotations': {'kubernetes.io/config.mirror': 'x'}", "Running",
                  "Pod a/p", SURVEY_POD_STATIC },
                { "'ownerReferences': [{'kind': 'ConfigMap', 'name': 'c'}]", "Running", "Pod a/p",
                  SURVEY_POD_BARE },
        };
        char text[SURVEY_APPLICATION_TEXT_SIZE];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(o, "{'metadata': {'namespace': 'a', 'name': 'p', %s}, 'status': {'phase': '%s'}}",
                       rows[i].metadata, rows[i].phase);
                const struct survey_pod pod = survey_pod_parse(o);

                assert_string_equal(survey_application_text(&pod.application, text), rows[i].application);
                assert_int_equal(pod.role, rows[i].role);
        }
}

static void test_a_crash_loop_is_known_between_an_exit_and_its_back_off(void **state) {
        static const struct {
                int restarts;
                const char *started, *finished;
                bool loops;
        } rows[] = { { 30, "05:10", "05:15", true },
                     { 2, "05:10", "05:15", false },    /* after a reboot */
                     { 30, "00:20", "00:25", false },   /* a short back-off */
                     { 30, "05:10", "30:00", false } }; /* it had recovered */

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(o,
                       "{'status': {'containerStatuses': [{'restartCount': %d, "
                       "'lastState': {'terminated': {'startedAt': '2020-01-01T00:00:00Z', 'finishedAt': "
                       "'2020-01-01T00:00:05Z'}}, "
                       "'state': {'terminated': {'startedAt': '2020-01-01T00:%sZ', 'finishedAt': "
                       "'2020-01-01T00:%sZ'}}}]}}",
                       rows[i].restarts, rows[i].started, rows[i].finished);

                assert_int_equal(survey_pod_parse(o).crash_loops, rows[i].loops);
        }
}

static void test_label_selectors(void **state) {
        static const struct {
                const char *selector;
                bool matches;
        } rows[] = {
                { "{}", true },
                { "{'matchLabels': {'app': 'db'}}", true },
                { "{'matchLabels': {'app': 'db', 'role': ''}}", false },
                { EXPRESSION("app", "In", "'web', 'db'"), true },
                { EXPRESSION("role", "In", "''"), false },
                { EXPRESSION("app", "NotIn", "'db'"), false },
                { EXPRESSION("role", "NotIn", "'db'"), true },
                { EXPRESSION("app", "Exists", ""), true },
                { EXPRESSION("app", "DoesNotExist", ""), false },
                { EXPRESSION("rack", "Gt", "'9'"), true },
                { EXPRESSION("rack", "Lt", "'10'"), false },
        };
        OBJECT(labels, "{'app': 'db', 'rack': '10'}");

        (void)state;
        assert_false(selector_matches_labels(NULL, labels));
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(selector, "%s", rows[i].selector);

                if (selector_matches_labels(selector, labels) != rows[i].matches)
                        fail_msg("%s", rows[i].selector);
        }
}

/* ---- volumes ---- */

static void add_volume(struct local_claims *c, const char *claim, const char *phase, const char *spec) {
        OBJECT(o,
               "{'metadata': {'name': '%s-%s'}, 'status': {'phase': '%s'}, 'spec': {'claimRef': "
               "{'namespace': 'a', 'name': '%s'}, %s}}",
               claim, phase, phase, claim, spec);
        const struct survey_volume volume = survey_volume_parse(o);

        assert_int_equal(local_claims_add_volume(c, &volume), 0);
}

static void add_nodes(struct local_claims *c) {
        for (int i = 1; i <= 3; i++) {
                OBJECT(o, "{'metadata': {'name': 'n%d', 'labels': {'host': 'n%d', 'zone': 'z'}}}", i, i);
                const struct survey_node node = survey_node_parse(o);

                assert_int_equal(local_claims_add_node(c, &node), 0);
        }
}

static void test_local_claims(void **state) {
        OBJECT(o, "{'metadata': {'namespace': 'a'}, 'spec': {'volumes': [{'name': 'x'}, "
                  "{'persistentVolumeClaim': {'claimName': 'used'}}]}}");
        const struct survey_pod pod = survey_pod_parse(o);
        CLEANUP(local_claims_done) struct local_claims c = { 0 };
        const struct local_claim *claim;
        char found[256] = "";

        (void)state;
        add_volume(&c, "label", "Released", AFFINITY(ON_N1));
        add_volume(&c, "label", "Bound", AFFINITY(ON_N1 ", {}"));
        add_volume(
                &c, "field", "Bound",
                AFFINITY("{'matchFields': [{'key': 'metadata.name', 'operator': 'In', 'values': ['n1']}]}"));
        add_volume(&c, "last", "Bound", AFFINITY(EXPRESSION("host", "In", "'n1', 'removed'")));
        add_volume(&c, "used", "Bound", "'hostPath': {'path': '/data'}");
        add_volume(&c, "unused", "Bound", "'hostPath': {'path': '/data'}");
        add_volume(&c, "other", "Bound", AFFINITY(EXPRESSION("host", "In", "'n2'")));
        add_volume(&c, "mirrored", "Bound", AFFINITY(ON_N1 "," EXPRESSION("host", "In", "'n3'")));
        add_volume(&c, "zonal", "Bound", AFFINITY(EXPRESSION("zone", "In", "'z'")));
        add_volume(&c, "network", "Bound", "'csi': {'driver': 'nfs'}");
        add_volume(&c, "", "Available", AFFINITY(ON_N1));
        add_nodes(&c);
        assert_int_equal(local_claims_add_pod(&c, &pod), 0);
        for (size_t i = 0; (claim = local_claims_next(&c, "n1", &i));)
                text_append(found, sizeof found, "%s%s ", claim->volume, claim->released ? "*" : "");
        assert_string_equal(found, "label-Released* label-Bound field-Bound last-Bound used-Bound ");
}

static void test_an_ephemeral_volume_has_a_claim(void **state) {
        OBJECT(o, "{'metadata': {'name': 'db-0'}, 'spec': {'volumes': [{'name': 'tmp', 'ephemeral': {}}]}}");
        const struct survey_pod pod = survey_pod_parse(o);
        char claim[SURVEY_NAME_SIZE];

        (void)state;
        assert_true(survey_pod_next_claim(&pod, &(size_t){ 0 }, claim));
        assert_string_equal(claim, "db-0-tmp");
}

/* ---- the impact ---- */

/* `code` is the node's number and a letter: ready, local volume, unready, pending or terminating. */
static void add_pod(struct impact *m, const char *kind, const char *app, const char *code) {
        OBJECT(o,
               "{'metadata': {'namespace': 'a', 'name': '%s-%c', 'labels': {'app': '%s'}, "
               "'deletionTimestamp': '%s', "
               "'ownerReferences': [{'kind': '%s', 'name': '%s', 'controller': %s}]}, "
               "'spec': {'nodeName': 'n%c', 'volumes': [{'persistentVolumeClaim': {'claimName': '%s'}}]}, "
               "'status': {'phase': '%s', 'conditions': [{'type': 'Ready', 'status': '%s'}]}}",
               app, code[0], app, code[1] == 't' ? "now" : "", kind, app, *kind ? "true" : "false", code[0],
               code[1] == 'l' ? "local" : "", code[1] == 'p' ? "Pending" : "Running",
               strchr("up", code[1]) ? "False" : "True");
        const struct survey_pod pod = survey_pod_parse(o);

        impact_add_pod(m, &pod);
}

/* `code` is the number of allowed disruptions, or a letter for none: the budget is met, always allows
 * unready pods, or is in another namespace. */
static void add_budget(struct impact *m, char code) {
        OBJECT(o,
               "{'metadata': {'namespace': '%s', 'name': 'budget-%c'}, 'spec': {'selector': {'matchLabels': "
               "{'app': 'db'}}, "
               "'unhealthyPodEvictionPolicy': '%s'}, 'status': {'disruptionsAllowed': %d, 'currentHealthy': "
               "%d, 'desiredHealthy': 1}}",
               code == 'n' ? "b" : "a", code, code == 'a' ? "AlwaysAllow" : "", code <= '9' ? code - '0' : 0,
               code == 'm');

        assert_int_equal(impact_add_budget(m, o, false), 0);
}

static const struct scenario { /* n1 and n2 are taken out, and n3 stays */
        enum impact_outage outage;
        const char *kind, *pods, *budgets, *expected;
} scenarios[] = {
        { IMPACT_DRAIN, "StatefulSet", "1l2r3r", "", "" },
        { IMPACT_DRAIN, "StatefulSet", "1l2r3r", "1", "" },
        { IMPACT_DRAIN, "StatefulSet", "1l2r", "n", "" },
        { IMPACT_DRAIN, "ReplicaSet", "1r1r2r", "", "" },
        { IMPACT_DRAIN, "ReplicaSet", "3r", "0", "" },
        { IMPACT_DRAIN, "DaemonSet", "1r", "0", "" },
        { IMPACT_DRAIN, "Job", "1r", "", "" },
        { IMPACT_DRAIN, "Job", "1r", "0", "budgetAllowsNoEviction n1;" },
        { IMPACT_DRAIN, "Database", "2r", "0", "budgetAllowsNoEviction n2;" },
        { IMPACT_DRAIN, "Database", "1l", "m", "budgetAllowsNoEviction n1;downWithNode n1;" },
        { IMPACT_DRAIN, "ReplicaSet", "1r2r", "12", "multipleBudgets n1;" },
        { IMPACT_DRAIN, "ReplicaSet", "1u", "0", "budgetAllowsNoEviction n1;" },
        { IMPACT_DRAIN, "ReplicaSet", "1u", "a", "" },
        { IMPACT_DRAIN, "ReplicaSet", "1u3r", "m", "" },
        { IMPACT_DRAIN, "ReplicaSet", "1p2t", "0", "" },
        { IMPACT_DRAIN, "", "1r2t3r", "", "noController n1;" },
        { IMPACT_DRAIN, "ReplicaSet", "1r", "1", "downUntilReplaced n1;" },
        { IMPACT_DRAIN, "ReplicaSet", "1u2r2r3t", "", "downUntilReplaced n2;" },
        { IMPACT_DRAIN, "ReplicaSet", "1r1r", "1", "" },
        { IMPACT_DRAIN, "StatefulSet", "1r2r2r", "", "losesMajority n2;" },
        { IMPACT_DRAIN, "StatefulSet", "1r2r2r", "1", "" },
        { IMPACT_DRAIN, "Database", "1l1l3r", "1", "losesMajority n1;" },
        { IMPACT_DRAIN, "StatefulSet", "1l2u3r", "", "losesMajority n1;" },
        { IMPACT_DELETE, "ReplicaSet", "1r1r", "12", "downUntilReplaced n1;" },
        { IMPACT_DELETE, "ReplicaSet", "1r3r", "0", "budgetAllowsNoEviction n1;" },
        { IMPACT_STOP, "ReplicaSet", "1r1r", "0", "downWithNode n1;" },
        { IMPACT_STOP, "StatefulSet", "1l2r3r", "0", "" },
};

static void check_scenario(const struct scenario *s) {
        CLEANUP(impact_done) struct impact m = { .outage = s->outage };
        CLEANUP(jread_decref) json_t *items = NULL;
        char found[256] = "";
        const json_t *item;
        size_t i;

        impact_add_node(&m, "n1");
        impact_add_node(&m, "n2");
        add_volume(&m.claims, "local", "Bound", AFFINITY(ON_N1));
        add_nodes(&m.claims);
        for (const char *code = s->budgets; *code; code++)
                add_budget(&m, *code);
        for (const char *code = s->pods; *code; code += 2)
                add_pod(&m, s->kind, "db", code);
        assert_true(impact_finish(&m));
        items = impact_json(&m);
        json_array_foreach(items, i, item) {
                text_append(found, sizeof found, "%s %s;", json_text(item, "reason"),
                            json_text(item, "node"));
        }
        if (strcmp(found, s->expected) != 0)
                fail_msg("%s %s, budgets \"%s\": got \"%s\"", s->kind, s->pods, s->budgets, found);
}

static void test_impact(void **state) {
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++)
                check_scenario(&scenarios[i]);
}

static void test_warning_is_short(void **state) {
        CLEANUP(impact_done) struct impact m = { .outage = IMPACT_DELETE };
        char text[IMPACT_TEXT_SIZE];

        (void)state;
        impact_add_node(&m, "n1");
        for (char name[] = "a"; *name <= 'z'; ++*name)
                add_pod(&m, "", name, "1r");
        assert_false(impact_warning(&m, IMPACT_BUDGET, text));
        assert_true(impact_warning(&m, IMPACT_BARE, text));
        assert_string_equal(text, "these pods have no controller, and will be deleted permanently: a/a-1 "
                                  "(n1), a/b-1 (n1), a/c-1 (n1), a/d-1 (n1) and 22 more");
}

static void test_table_is_bounded(void **state) {
        CLEANUP(survey_table_done) struct survey_table t = { 0 };

        (void)state;
        for (char name[] = "a"; *name <= 'z'; ++*name)
                (void)survey_table_ensure(&t, name, SURVEY_TABLE_BYTES / 8);
        assert_true(t.incomplete);
        assert_int_equal(t.n, 7);
        assert_ptr_equal(survey_table_ensure(&t, "b", 1), t.v[1]);
        assert_null(survey_table_find(&t, "z"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_roles_and_applications),
                cmocka_unit_test(test_a_crash_loop_is_known_between_an_exit_and_its_back_off),
                cmocka_unit_test(test_label_selectors),
                cmocka_unit_test(test_local_claims),
                cmocka_unit_test(test_an_ephemeral_volume_has_a_claim),
                cmocka_unit_test(test_impact),
                cmocka_unit_test(test_warning_is_short),
                cmocka_unit_test(test_table_is_bounded),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
