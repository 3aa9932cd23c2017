/* The survey and the rule behind a real client, in cases that tests/sim/leave_sim.c does not model.
 * tests/net/test_drain.sh has the wait with a real API server. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/drain/sequence.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"

#define LIST(items) "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"metadata\": {}, \"items\": [" items "]}"
#define POD(set, ordinal, node, status)                                                                      \
        "{\"metadata\": {\"namespace\": \"a\", \"name\": \"" set "-" ordinal                                 \
        "\", \"labels\": {\"app\": \"db\", "                                                                 \
        "\"statefulset.kubernetes.io/pod-name\": \"x\"}, \"ownerReferences\": [{\"kind\": \"StatefulSet\", " \
        "\"name\": \"" set "\", \"controller\": true}]}, \"spec\": {\"nodeName\": \"" node "\"}, "           \
        "\"status\": {\"phase\": \"Running\", " status "}}"
#define READY "\"conditions\": [{\"type\": \"Ready\", \"status\": \"True\"}]"
#define SET(wanted, ready)                                                                                   \
        LIST("{\"spec\": {\"replicas\": " wanted "}, \"status\": {\"readyReplicas\": " ready "}}")
#define REPLIES(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* Each reply closes its connection, because libcurl repeats a request that fails on a reused one. */
static const char own_pods[] = LIST(POD("db", "0", "n1", READY));
static char record[4096];
static bool etcd_is_down;
static unsigned lost_races; /* the number of writes that another node precedes */

/* These replace etcd_kv.c. */
int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e) {
        (void)c, (void)key;
        if (etcd_is_down)
                return error_set(e, EXIT_FAILED, "etcd is down");
        *ret = (struct etcd_value){ .data = *record ? record : NULL, .size = strlen(record), .revision = 1 };
        return 0;
}

int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                size_t size, struct error *e) {
        (void)c, (void)key, (void)revision, (void)e;
        if (lost_races > 0) {
                lost_races--;
                return 0;
        }
        snprintf(record, sizeof record, "%.*s", (int)size, (const char *)data);
        return 1;
}

void etcd_value_done(struct etcd_value *v) {
        (void)v;
}

/* Returns the list of a namespace in which db-1 has just crashed again. */
static const char *just_crashed(const char *back_off) {
        static char reply[2048];
        const time_t now = time(NULL);
        char text[32];

        assert_true(strftime(text, sizeof text, "%FT%TZ", gmtime(&now)) > 0);
        snprintf(
                reply, sizeof reply,
                LIST(POD("db", "0", "n1", READY) "," POD("db", "1", "n2",
                                                         "\"containerStatuses\": [{\"state\": {\"waiting\": "
                                                         "{\"message\": \"back-off %s restarting\"}}}], "
                                                         "\"conditions\": [{\"type\": \"Ready\", \"status\": "
                                                         "\"False\", \"lastTransitionTime\": \"%s\"}]")),
                back_off, text);
        return reply;
}

struct world {
        void *root;
        const char *node;
        struct sequence_memory memory;
        struct kube_script script;
        struct error why;
};

static struct world begin(void *root) {
        server_make_pki(root);
        *record = '\0';
        etcd_is_down = false;
        return (struct world){ .root = root, .node = "n1" };
}

static bool call(struct world *w, bool (*step)(const struct sequence *, struct error *),
                 const char *const *replies) {
        struct sequence_node node = { .name = w->node };
        struct sequence s = { .nodes = &node, .n_nodes = 1, .memory = &w->memory };
        bool complete;

        *w->memory.warning = '\0';
        w->memory.rest_us = 0;
        for (; *replies; replies++)
                script_add(&w->script, *replies);
        s.kube = script_begin(&w->script, w->root);
        complete = step(&s, &w->why);
        script_end(&w->script);
        return complete;
}

static bool call_after_crash(struct world *w, bool (*step)(const struct sequence *, struct error *)) {
        return call(w, step, REPLIES(own_pods, SET("2", "1"), just_crashed("10s")));
}

static void test_a_pod_that_keeps_failing_reaches_the_limit(void **state) {
        struct world w = begin(*state);

        assert_false(call_after_crash(&w, sequence_may_leave));
        assert_contains(w.why.message, "db-1 is still recovering (until ");
        assert_contains(w.script.server.asked, "/namespaces/a/pods?limit=100&labelSelector=statefulset");
        w.memory.rule.deadline.begun_s -= RULE_LIMIT_S / 2;
        assert_false(call_after_crash(&w, sequence_leave));
        assert_string_equal(record, "");

        w.memory.rule.deadline.begun_s -= RULE_LIMIT_S / 2;
        assert_true(call_after_crash(&w, sequence_may_leave));
        assert_contains(w.memory.warning, "n1 no longer waits for applications: StatefulSet a/db has 1 of 2");
        assert_true(call_after_crash(&w, sequence_leave));
        assert_string_equal(w.memory.warning, "");
        assert_contains(record, "\"out\":true");

        /* The next work on this node waits again. */
        assert_false(call_after_crash(&w, sequence_may_leave));
}

static void test_a_long_crash_loop_is_not_awaited(void **state) {
        struct world w = begin(*state);

        assert_true(call(&w, sequence_leave, REPLIES(own_pods, SET("2", "1"), just_crashed("5m0s"))));
        assert_string_equal(w.memory.warning, "");
}

static void test_a_failed_list_is_retried_and_then_reported(void **state) {
        struct world w = begin(*state);

        assert_false(call(&w, sequence_may_leave, REPLIES(own_pods, SET("2", "1"), HANG_UP)));
        w.memory.rule.deadline.failing_s -= RULE_API_S;
        w.memory.rule.deadline.printed_s -= RULE_API_S;
        assert_true(call(&w, sequence_leave, REPLIES(own_pods, SET("2", "1"), HANG_UP)));
        assert_contains(w.memory.warning, "n1 no longer waits for applications: ");
        assert_contains(record, "\"name\":\"db\"");
}

static void test_replicas_with_a_controller_each(void **state) {
        static const char other_pods[] = LIST(POD("other", "0", "n2", READY));
        struct world w = begin(*state);

        assert_true(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        w.node = "n2";
        assert_false(call(&w, sequence_leave,
                          REPLIES(other_pods, SET("1", "1"), SET("1", "0"), LIST(""), other_pods)));
        assert_contains(w.why.message, "n1 is not back in service yet, and it also runs StatefulSet a/db");
        assert_int_equal(sequence_return(NULL, "n1", 0, &w.why), 0);
        assert_false(call(&w, sequence_leave, REPLIES(other_pods, SET("1", "1"), SET("1", "0"), other_pods)));
        assert_contains(w.why.message, "StatefulSet a/db has 0 of 1 pods ready after the work on n1");
        assert_true(call(&w, sequence_leave, REPLIES(other_pods, SET("1", "1"), SET("1", "1"), other_pods)));
}

static void test_a_large_deployment_needs_no_list(void **state) {
        static const char pods[] =
                LIST("{\"metadata\": {\"namespace\": \"a\", \"ownerReferences\": [{\"kind\": \"ReplicaSet\", "
                     "\"name\": \"web\", \"controller\": true}]}, \"status\": {" READY "}}");
        struct world w = begin(*state);

        assert_true(call(&w, sequence_leave, REPLIES(pods, SET("100", "90"))));
        assert_string_equal(w.memory.warning, "");
        assert_null(strstr(w.script.server.asked, "/namespaces/a/pods"));
}

static void test_no_node_leaves_without_a_record(void **state) {
        struct world w = begin(*state);

        etcd_is_down = true;
        assert_false(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        assert_contains(w.why.message, "etcd is down");
        etcd_is_down = false;
        lost_races = 1;
        assert_false(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        assert_contains(w.why.message, "another node has just left or returned");
}

static void test_a_node_records_only_its_own_return(void **state) {
        struct world w = begin(*state);

        assert_true(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        assert_int_equal(sequence_return(NULL, "n2", 0, &w.why), 0);
        assert_contains(record, "\"out\":true");
        lost_races = 1;
        assert_int_equal(sequence_return(NULL, "n1", 0, &w.why), 0);
        assert_null(strstr(record, "\"out\":true"));
}

static void test_a_record_of_a_newer_format_is_left_alone(void **state) {
        static const char newer[] = "{\"format\": 2, \"out\": [\"n1\", \"n2\"]}";
        struct world w = begin(*state);

        snprintf(record, sizeof record, "%s", newer);
        assert_false(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        assert_contains(w.why.message, "a newer release wrote the etcd key " ABSENCE_KEY);
        assert_int_equal(sequence_return(NULL, "n1", 0, &w.why), 0);
        assert_string_equal(record, newer);

        snprintf(record, sizeof record, "{\"out\": [\"n1\", \"n2\"]}"); /* an invalid one is replaced */
        assert_true(call(&w, sequence_leave, REPLIES(own_pods, SET("1", "1"), own_pods)));
        assert_contains(record, "\"out\":true");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_pod_that_keeps_failing_reaches_the_limit),
                tmp_test(test_a_long_crash_loop_is_not_awaited),
                tmp_test(test_a_failed_list_is_retried_and_then_reported),
                tmp_test(test_replicas_with_a_controller_each),
                tmp_test(test_a_large_deployment_needs_no_list),
                tmp_test(test_no_node_leaves_without_a_record),
                tmp_test(test_a_node_records_only_its_own_return),
                tmp_test(test_a_record_of_a_newer_format_is_left_alone),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
