/* The eviction of a CoreDNS pod that is not ready from a drained node. */
#include "agent/failover/dns/move.h"
#include "tests/unit/kube_script.h"

#define BROKEN_POD                                                                                           \
        "{'metadata': {'name': 'p', 'namespace': 'kube-system', 'labels': {'k8s-app': 'kube-dns'}, "         \
        "'ownerReferences': [{'kind': 'ReplicaSet', 'name': 'r'}]}, 'spec': {'nodeName': 'a'}}"
#define READY_POD                                                                                            \
        "{'metadata': {'name': 'q', 'namespace': 'kube-system', 'labels': {'k8s-app': 'kube-dns'}, "         \
        "'ownerReferences': [{'kind': 'ReplicaSet', 'name': 'r'}]}, 'spec': {'nodeName': 'b'}, "             \
        "'status': {'conditions': [{'type': 'Ready', 'status': 'True'}]}}"
#define CORDONED_NODE                                                                                        \
        "{'metadata': {'name': 'a'}, 'spec': {'unschedulable': true}, "                                      \
        "'status': {'conditions': [{'type': 'Ready', 'status': 'True'}]}}"
#define BUDGET_REFUSAL                                                                                       \
        SCRIPT_HEAD("429 Too Many Requests")                                                                 \
        "{\"kind\": \"Status\", \"code\": 429, \"details\": {\"causes\": [{\"reason\": "                     \
        "\"DisruptionBudget\"}]}}"

static int step(void *root, bool other_is_ready, const char *eviction) {
        static struct kube_script script;
        struct error e;
        int r;

        script_add_list(&script, other_is_ready ? BROKEN_POD ", " READY_POD : BROKEN_POD);
        script_add_list(&script, CORDONED_NODE);
        if (other_is_ready) /* all Nodes are listed too */
                script_add_list(&script, CORDONED_NODE);
        script_add(&script, eviction);
        r = dns_evacuate_step(script_begin(&script, root), "a", &e);
        script_end(&script);
        assert_non_null(strstr(script.server.asked, "/pods/p/eviction"));
        return r;
}

static void test_a_budget_does_not_delay_the_drain(void **state) {
        server_make_pki(*state);
        assert_int_equal(step(*state, false, SCRIPT_HEAD("201 Created") "{}"), DNS_EVICT);
        assert_int_equal(step(*state, false, BUDGET_REFUSAL), DNS_DONE);
}

static void test_a_refusal_is_retried_while_dns_works(void **state) {
        server_make_pki(*state);
        assert_int_equal(step(*state, true, BUDGET_REFUSAL), -EAGAIN);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_budget_does_not_delay_the_drain),
                tmp_test(test_a_refusal_is_retried_while_dns_works),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
