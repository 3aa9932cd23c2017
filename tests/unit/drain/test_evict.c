/* One round of a drain: its cordon, its waits, and failures of the API. tests/net/test_drain.sh and
 * tests/net/test_removal.sh drain with a real API server. */
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/drain/evict.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"

#define OURS    "'" DRAIN_MARK "': 'upgrade',"
#define MOUNTED "'kubernetes.io/csi/disk^1'"
#define OWNER(kind)                                                                                          \
        "'namespace': 'a', 'ownerReferences': [{'kind': '" kind "', 'name': 'x', 'controller': true}]"
#define POD(kind, name, more) "{'metadata': {'name': '" name "', " OWNER(kind) "}" more "}"
#define WITH_CLAIM            ", 'spec': {'volumes': [{'persistentVolumeClaim': {'claimName': 'c'}}]}"
#define ITS_VOLUME                                                                                           \
        "{'spec': {'claimRef': {'namespace': 'a', 'name': 'c'}, "                                            \
        "'csi': {'driver': 'disk', 'volumeHandle': '1'}}}"

enum { DRAINED_S = 600, HOUR_S = 3600 };

static struct kube_script script;
static struct drain_report report;
static struct error why;

static const char *ago(time_t seconds, char out[TIME_TEXT_SIZE]) {
        return time_text((struct timespec){ .tv_sec = time(NULL) - seconds }, out);
}

/* Adds a cordoned Node, whose drain began DRAINED_S ago. Each of the `marks` ends with a comma. */
static void add_node(const char *marks, const char *volumes) {
        char since[TIME_TEXT_SIZE];

        script_add_json(&script,
                        "{'metadata': {'name': 'n1', 'resourceVersion': '7', 'annotations': {%s '" DRAIN_SINCE
                        "': '%s'}}, 'spec': {'unschedulable': true}, 'status': {'volumesInUse': [%s]}}",
                        marks, ago(DRAINED_S, since), volumes);
}

static void add_unmarked_node(bool cordoned) {
        script_add_json(&script, "{'metadata': {'resourceVersion': '7'}, 'spec': {'unschedulable': %s}}",
                        cordoned ? "true" : "false");
}

static void add_success(void) {
        script_add_json(&script, "{}");
}

static int run(void *root, int (*step)(struct kube *, const struct drain *, struct error *), struct drain d) {
        int r;

        report = (struct drain_report){ 0 };
        d.node = "n1";
        d.reason = "upgrade";
        d.report = &report;
        r = step(script_begin(&script, root), &d, &why);
        script_end(&script);
        return r;
}

static int drain(void *root) {
        return run(root, drain_node, (struct drain){ 0 });
}

static int end(struct kube *k, const struct drain *d, struct error *e) {
        return drain_end(k, d->node, e);
}

static void test_a_drain_lifts_its_own_cordon(void **state) {
        server_make_pki(*state);
        add_unmarked_node(false);
        add_success();
        assert_int_equal(run(*state, drain_cordon, (struct drain){ 0 }), 0);
        assert_contains(script.server.asked, "\"" DRAIN_MARK "\":\"upgrade\"");
        assert_contains(script.server.asked, "\"unschedulable\":true");
        assert_contains(script.server.asked, "\"resourceVersion\":\"7\"");

        add_node(OURS, "");
        add_success();
        assert_int_equal(run(*state, end, (struct drain){ 0 }), 0);
        assert_contains(script.server.asked, "\"unschedulable\":null");
        assert_contains(script.server.asked, "\"resourceVersion\":\"7\"");
}

static void test_the_cordon_of_the_operator_stays(void **state) {
        server_make_pki(*state);
        add_unmarked_node(true);
        add_success();
        assert_int_equal(run(*state, drain_cordon, (struct drain){ 0 }), 0);
        assert_contains(script.server.asked, "\"" DRAIN_MARK "\":null");

        add_node("", "");
        add_success();
        assert_int_equal(run(*state, end, (struct drain){ 0 }), 0);
        assert_contains(script.server.asked, "\"" DRAIN_SINCE "\":null");
        assert_null(strstr(script.server.asked, "unschedulable"));

        add_unmarked_node(true);
        add_success();
        assert_int_equal(run(*state, end, (struct drain){ 0 }), 0);
        script_assert_methods(&script, "GET");
}

static void test_a_failed_uncordon_is_reported(void **state) {
        server_make_pki(*state);
        for (size_t i = 0; i < 2; i++) {
                add_node(OURS, "");
                add_success();
                script.replies[i] = SCRIPT_REFUSAL;
                assert_true(run(*state, end, (struct drain){ 0 }) < 0);
        }
}

/* Adds the round that needs the most requests to find the node drained. Only a DaemonSet has a volume. */
static void add_longest_round(void) {
        add_unmarked_node(false);
        add_node(OURS, MOUNTED);
        script_add_list(&script, POD("DaemonSet", "logs", WITH_CLAIM));
        for (int pass = 0; pass < 2; pass++) {
                script_add_list(&script, POD("DaemonSet", "logs", WITH_CLAIM));
                script_add_list(&script, ITS_VOLUME);
        }
}

static void test_no_failed_request_ends_a_drain(void **state) {
        const struct drain d = { .no_eviction = true };

        server_make_pki(*state);
        add_longest_round();
        assert_int_equal(run(*state, drain_node, d), 1);
        script_assert_methods(&script, "GET PATCH GET GET GET GET GET");
        for (size_t i = 0; i < 7; i++) {
                add_longest_round();
                script.replies[i] = SCRIPT_REFUSAL;
                if (run(*state, drain_node, d) >= 0)
                        fail_msg("the failure of request %zu was ignored:\n%s", i, script.server.asked);
                assert_contains(why.message, "refused");
        }
}

static void test_a_pod_that_tolerates_the_cordon_stays(void **state) {
        char created[TIME_TEXT_SIZE];

        server_make_pki(*state);
        for (int is_older = 0; is_older < 2; is_older++) {
                add_node(OURS, "");
                script_add_json(&script,
                                "{'metadata': {}, 'items': [{'metadata': {'name': 'web', "
                                "'creationTimestamp': '%s', " OWNER("ReplicaSet") "}}]}",
                                ago(is_older ? HOUR_S : 0, created));
                add_success();
                assert_int_equal(drain(*state), !is_older);
                script_assert_methods(&script, is_older ? "GET GET POST" : "GET GET");
        }
}

static void test_a_pod_without_a_controller_blocks_a_drain(void **state) {
        server_make_pki(*state);
        for (int deletes = 0; deletes < 2; deletes++) {
                add_node(OURS, "");
                script_add_list(&script, "{'metadata': {'namespace': 'a', 'name': 'debug'}}");
                add_success();
                assert_int_equal(run(*state, drain_node, (struct drain){ .deletes_bare = deletes }), 0);
                script_assert_methods(&script, deletes ? "GET GET POST" : "GET GET");
                assert_contains(why.message, deletes ? "has not terminated" : "has no controller");
        }
}

static int drain_while_unmounting(void *root, time_t seconds) {
        char marks[128], since[TIME_TEXT_SIZE];

        snprintf(marks, sizeof marks, "'" DRAIN_UNMOUNT "': '%s',", ago(seconds, since));
        add_node(marks, MOUNTED);
        script_add_list(&script, "");
        return drain(root);
}

static void test_the_wait_for_a_volume(void **state) {
        server_make_pki(*state);
        add_node(OURS, MOUNTED);
        script_add_list(&script, "");
        add_success();
        assert_int_equal(drain(*state), 0);
        assert_contains(script.server.asked, DRAIN_UNMOUNT);

        assert_int_equal(drain_while_unmounting(*state, 0), 0);
        assert_contains(why.message, "disk^1 is still mounted");
        assert_int_equal(drain_while_unmounting(*state, DRAIN_UNMOUNT_S), 1);
        assert_contains(report.warning, "continuing although volume");
}

static void test_a_grace_period_extends_the_limit(void **state) {
        const time_t begin = time(NULL);
        char ends[TIME_TEXT_SIZE];

        server_make_pki(*state);
        add_node(OURS, "");
        script_add_json(&script,
                        "{'metadata': {}, 'items': [{'metadata': {'name': 'db', 'deletionTimestamp': "
                        "'%s', " OWNER("StatefulSet") "}}, " POD("ReplicaSet", "web", "") "]}",
                        ago(-HOUR_S, ends));
        script_add(&script, SCRIPT_REFUSAL);
        while (script.n < SCRIPT_REPLIES)
                add_success();
        assert_int_equal(drain(*state), 0);
        assert_contains(why.message, "refused");
        assert_true(report.deadline > begin + HOUR_S);
        /* The blocked pod gets its whole limit after the other has stopped. */
        assert_contains(script.server.asked, DRAIN_STOPPING);
}

static void test_a_drain_waits_for_the_move_of_coredns(void **state) {
        server_make_pki(*state);
        add_unmarked_node(false);
        add_success();
        script_add(&script, SCRIPT_REFUSAL);
        script_add_list(&script, "");
        assert_int_equal(run(*state, drain_node, (struct drain){ .moves_dns = true }), 0);
        assert_contains(why.message, "refused");

        add_node(OURS, ""); /* past the limit of that wait */
        script_add_list(&script, "");
        assert_int_equal(run(*state, drain_node, (struct drain){ .moves_dns = true }), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_drain_lifts_its_own_cordon),
                tmp_test(test_the_cordon_of_the_operator_stays),
                tmp_test(test_a_failed_uncordon_is_reported),
                tmp_test(test_no_failed_request_ends_a_drain),
                tmp_test(test_a_pod_that_tolerates_the_cordon_stays),
                tmp_test(test_a_pod_without_a_controller_blocks_a_drain),
                tmp_test(test_the_wait_for_a_volume),
                tmp_test(test_a_grace_period_extends_the_limit),
                tmp_test(test_a_drain_waits_for_the_move_of_coredns),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
