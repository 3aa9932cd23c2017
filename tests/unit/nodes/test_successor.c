/* The reuse of a node's address. A wrong "yes" lets the pods of a running node start a second time. */
#include "agent/failover/nodes/successor.h"
#include "tests/unit/kube_objects.h"
#include "tests/unit/kube_script.h"

#define NODE(ready, type, address)                                                                           \
        "{'status': {'conditions': [{'type': 'Ready', 'status': '" ready "'}], "                             \
        "'addresses': [{'type': '" type "', 'address': '" address "'}]}}"
#define SILENT    NODE("Unknown", "InternalIP", "10.0.0.1")
#define REPORTING NODE("True", "InternalIP", "10.0.0.1")

static void test_only_a_kubelet_at_that_node_ip_is_proof(void **state) {
        static const struct {
                const char *own, *all; /* NULL: the list fails */
                bool reused;
        } rows[] = {
                { SILENT, SILENT "," REPORTING, true },
                { SILENT, NODE("False", "InternalIP", "10.0.0.1") "," SILENT, true },
                { REPORTING, REPORTING, false },
                { SILENT, SILENT "," SILENT, false },
                { SILENT, SILENT "," NODE("True", "InternalIP", "10.0.0.2"), false },
                { SILENT, SILENT "," NODE("True", "ExternalIP", "10.0.0.1"), false },
                { SILENT, NULL, false },
        };
        static struct kube_script script;
        struct vrrp_ip ip;

        server_make_pki(*state);
        assert_int_equal(vrrp_ip_parse("10.0.0.1", &ip), 0);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(node, "%s", rows[i].own);
                bool reused;

                if (rows[i].all)
                        script_add_list(&script, rows[i].all);
                else
                        script_add(&script, SCRIPT_REFUSAL);
                reused = node_address_is_reused(script_begin(&script, *state), node, &ip);
                script_end(&script);
                if (reused != rows[i].reused)
                        fail_msg("row %zu", i);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_only_a_kubelet_at_that_node_ip_is_proof) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
