/* The steps before a Node is deleted, when the API fails. None may take a failure for an empty node. */
#include "agent/lifecycle/drain/local_claims.h"
#include "agent/lifecycle/remove/evacuation.h"
#include "agent/lifecycle/remove/losses.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"

#define VOLUME(name, spec)                                                                                   \
        "{'metadata': {'name': '" name "'}, 'spec': {'claimRef': {'namespace': 'a', 'name': 'data'}, " spec  \
        "}}"
#define ON_N1                                                                                                \
        "'nodeAffinity': {'required': {'nodeSelectorTerms': [{'matchExpressions': "                          \
        "[{'key': 'kubernetes.io/hostname', 'operator': 'In', 'values': ['n1']}]}]}}"

static struct kube_script script;
static struct error why;

/* These replace sequence.c, so no application makes the node wait. */
int sequence_parse_timeout(const char *text, int64_t *ret_us, struct error *e) {
        (void)text, (void)e;
        *ret_us = 0;
        return 0;
}

bool sequence_may_leave(const struct sequence *s, struct error *e) {
        (void)s, (void)e;
        return true;
}

bool sequence_leave(const struct sequence *s, struct error *e) {
        return sequence_may_leave(s, e);
}

int sequence_renew(const struct etcd_client *etcd, const char *node, struct error *e) {
        (void)etcd, (void)node, (void)e;
        return 0;
}

int sequence_return(const struct etcd_client *etcd, const char *node, int64_t stale_before_s,
                    struct error *e) {
        (void)stale_before_s;
        return sequence_renew(etcd, node, e);
}

static void add_ready_node(void) {
        script_add_json(&script, "{'status': {'conditions': [{'type': 'Ready', 'status': 'True'}]}}");
}

static int assess(struct kube *k) {
        struct evacuation_state s;
        const int r = evacuation_assess(k, "n1", true, &s, &why);

        return r < 0 ? r : (int)s.need;
}

static int count_claims(struct kube *k) {
        CLEANUP(local_claims_done) struct local_claims c = { 0 };
        int r = local_claims_read(k, "n1", &c, &why);

        for (size_t i = 0; r >= 0 && local_claims_next(&c, "n1", &i);)
                r++;
        return r;
}

static int evacuate(struct kube *k) {
        return evacuation_run(&(struct evacuation){ .kube = k, .node = "n1", .options.timeout_us = 1 }, &why);
}

static int run(void *root, int (*step)(struct kube *)) {
        const int r = step(script_begin(&script, root));

        script_end(&script);
        return r;
}

/* Asserts the step's result, and that it fails if any one of its requests does. */
static void assert_needs_each(void *root, void (*add_replies)(void), int (*step)(struct kube *), int result) {
        size_t n;

        server_make_pki(root);
        add_replies();
        n = script.n;
        assert_int_equal(run(root, step), result);
        for (size_t i = 0; i < n; i++) {
                add_replies();
                script.replies[i] = SCRIPT_REFUSAL;
                if (run(root, step) >= 0)
                        fail_msg("the failure of request %zu was ignored:\n%s", i, script.server.asked);
                assert_contains(why.message, "refused");
        }
}

static void add_node_with_pod(void) {
        add_ready_node();
        script_add_list(&script, "{'metadata': {'namespace': 'a', 'name': 'db'}}");
}

static void test_the_search_for_pods(void **state) {
        assert_needs_each(*state, add_node_with_pod, assess, EVACUATION_DRAIN);
}

/* Both volumes name the same claim, as just after it was created again. The Node has been deleted. */
static void add_local_volumes(void) {
        script_add_list(&script, VOLUME("new", "'hostPath': {'path': '/data'}") "," VOLUME("old", ON_N1));
        script_add_list(&script, "");
        script_add_list(&script, "{'metadata': {'namespace': 'a'}, 'spec': {'volumes': "
                                 "[{'persistentVolumeClaim': {'claimName': 'data'}}]}}");
}

static void test_the_search_for_local_volumes(void **state) {
        assert_needs_each(*state, add_local_volumes, count_claims, 2);
}

static int read_losses(struct kube *k) {
        CLEANUP(losses_done) struct losses l = { 0 };
        const int r = losses_read(k, "n1", EVACUATION_SILENT, &l, &why);

        return r < 0 ? r : losses_check(&l, "pod 1\n", "n1", &why);
}

static void test_unknown_volumes_pin_no_pod(void **state) {
        server_make_pki(*state);
        script_add(&script, SCRIPT_REFUSAL);
        script_add_list(&script,
                        "{'metadata': {'namespace': 'a', 'name': 'db', 'uid': '1'}, 'spec': {'volumes': "
                        "[{'persistentVolumeClaim': {'claimName': 'data'}}]}}");
        assert_int_equal(run(*state, read_losses), -ECANCELED);
        assert_contains(why.message, "free the stateful pod a/db");
}

static void test_unknown_pods_are_not_lost_unasked(void **state) {
        server_make_pki(*state);
        script_add_list(&script, "");
        script_add(&script, SCRIPT_REFUSAL);
        assert_true(run(*state, read_losses) < 0);
        assert_contains(why.message, "refused");
        assert_int_equal(losses_check(&(struct losses){ .unknown = true }, "", "n1", &why), -EAGAIN);
        assert_int_equal(losses_check(&(struct losses){ .unknown = true }, LOSSES_ANY, "n1", &why), 0);
}

static int read_into_full_table(struct kube *k) {
        CLEANUP(local_claims_done) struct local_claims c = { .claims.incomplete = true };

        return local_claims_read(k, "n1", &c, &why);
}

static void test_too_many_volumes_are_an_error(void **state) {
        server_make_pki(*state);
        script_add_list(&script, "");
        assert_int_equal(run(*state, read_into_full_table), -EMSGSIZE);
}

static void test_a_failed_drain_stops_the_removal(void **state) {
        server_make_pki(*state);
        add_ready_node();
        while (script.n < SCRIPT_REPLIES)
                script_add(&script, SCRIPT_REFUSAL);
        assert_true(run(*state, evacuate) < 0);
        assert_contains(why.message, "refused");
        assert_contains(why.message, "The node was not removed");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_the_search_for_pods),
                tmp_test(test_the_search_for_local_volumes),
                tmp_test(test_unknown_volumes_pin_no_pod),
                tmp_test(test_unknown_pods_are_not_lost_unasked),
                tmp_test(test_too_many_volumes_are_an_error),
                tmp_test(test_a_failed_drain_stops_the_removal),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
