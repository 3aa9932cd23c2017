/* The settings that are on only in new clusters, and what older releases get to see of them. */
#include "agent/base/config/automation.h"
#include "tests/unit/config_text.h"

#define IN_CLUSTER(fields) HAS_VIP fields "\n---\n" CLUSTER
#define ON                 IN_CLUSTER("nodeFailover: enabled\netcdAutoRepair: true")
#define OFF                IN_CLUSTER("nodeFailover: report\netcdAutoRepair: false")

static void test_omitted_fields_are_inherited(void **state) {
        static const struct {
                const char *file, *current;
                enum node_failover failover;
                bool repair;
        } rows[] = {
                { IN_CLUSTER(""), NULL, NODE_FAILOVER_ENABLED, true },
                { IN_CLUSTER("") "etcd: {external: {endpoints: ['http://10.0.0.5:2379']}}", NULL,
                  NODE_FAILOVER_ENABLED, false },
                { OFF, NULL, NODE_FAILOVER_REPORT, false },
                { IN_CLUSTER(""), IN_CLUSTER(""), NODE_FAILOVER_REPORT, false },
                { IN_CLUSTER(""), ON, NODE_FAILOVER_ENABLED, true },
                { IN_CLUSTER("nodeFailover: disabled"), ON, NODE_FAILOVER_DISABLED, true },
                { OFF, ON, NODE_FAILOVER_REPORT, false },
                { ON, OFF, NODE_FAILOVER_ENABLED, true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(config_freep) struct config *c = parse(rows[i].file, NULL);
                CLEANUP(config_freep)
                struct config *current = rows[i].current ? parse(rows[i].current, NULL) : NULL;

                config_inherit_automation(c, current);
                assert_int_equal(c->node_failover, rows[i].failover);
                assert_int_equal(c->etcd_auto_repair, rows[i].repair);
                expect_round_trip(c);
        }
}

static void test_an_omission_does_not_end_the_verification_of_kubelets(void **state) {
        CLEANUP(config_freep)
        struct config *current = parse(IN_CLUSTER("kubeletServingCertificates: verified"), NULL);
        CLEANUP(config_freep) struct config *omits = parse(IN_CLUSTER(""), NULL);
        CLEANUP(config_freep)
        struct config *off = parse(IN_CLUSTER("kubeletServingCertificates: unmanaged"), NULL);

        (void)state;
        config_inherit_automation(omits, current);
        config_inherit_automation(off, current);
        assert_int_equal(omits->kubelet_certs, KUBELET_CERTS_VERIFIED);
        assert_int_equal(off->kubelet_certs, KUBELET_CERTS_UNMANAGED);
}

static void expect_no_new_field(const char *text) {
        assert_null(strstr(text, "nodeFailover"));
        assert_null(strstr(text, "etcdAutoRepair"));
        assert_null(strstr(text, "serviceFailback"));
        assert_null(strstr(text, "kubernetesServiceOnVIP"));
}

static void test_old_behavior_is_not_written(void **state) {
        CLEANUP(config_freep) struct config *c = parse(OFF, NULL);
        CLEANUP(freep) char *text = render(c, true);

        (void)state;
        expect_no_new_field(text);
}

static void test_workers_get_no_new_field(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(IN_CLUSTER("serviceFailback: true\nkubernetesServiceOnVIP: true"), NULL);
        CLEANUP(freep) char *text = NULL;
        size_t size;

        (void)state;
        config_inherit_automation(c, NULL);
        assert_int_equal(config_render_worker(c, &text, &size), 0);
        expect_no_new_field(text);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_omitted_fields_are_inherited),
                cmocka_unit_test(test_an_omission_does_not_end_the_verification_of_kubelets),
                cmocka_unit_test(test_old_behavior_is_not_written),
                cmocka_unit_test(test_workers_get_no_new_field),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
