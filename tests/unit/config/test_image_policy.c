/* When the kubelet gets the policy NeverVerify. */
#include "agent/base/config/image_policy.h"
#include "tests/unit/config_text.h"

#define GATE                "KubeletEnsureSecretPulledImages"
#define AT_VERSION(version) HAS_VIP "---\n" CLUSTER "kubernetesVersion: " version "\n"
#define WITH_KUBELET        "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define WITH_FLAG(gates)                                                                                     \
        "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: "               \
        "{kubeletExtraArgs: [{name: feature-gates, value: '" gates "'}]}\n"

static bool never_verifies(const struct config *c) {
        return c->kubelet_config_text &&
               strstr(c->kubelet_config_text, IMAGE_POLICY_FIELD ": NeverVerify\n") &&
               strstr(c->kubelet_config_text, GATE ": true\n");
}

static void test_policy_follows_the_gate(void **state) {
        static const struct {
                const char *text;
                bool added;
        } rows[] = {
                { AT_VERSION("v1.34.3"), false },
                { AT_VERSION("v1.34.3") WITH_KUBELET "featureGates: {" GATE ": true}", true },
                { AT_VERSION("v1.35.0"), true },
                { AT_VERSION("v1.36.4") WITH_KUBELET "featureGates:\n", true },
                { AT_VERSION("v1.36.4") WITH_KUBELET "featureGates: {" GATE ": off}", false },
                { AT_VERSION("v1.36.4") WITH_FLAG("A=true," GATE "=false,B=true"), false },
                { AT_VERSION("v1.36.4") WITH_KUBELET IMAGE_POLICY_FIELD ": AlwaysVerify", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(config_freep) struct config *c = parse(rows[i].text, NULL);
                bool added;

                assert_int_equal(image_policy_add(c, &added), 0);
                if (added != rows[i].added || never_verifies(c) != added)
                        fail_msg("wrong result for:\n%s", rows[i].text);
        }
}

static void test_omitted_policy_is_inherited(void **state) {
        CLEANUP(config_freep) struct config *current = parse(AT_VERSION("v1.36.4"), NULL);
        CLEANUP(config_freep) struct config *c = parse(AT_VERSION("v1.36.4") WITH_KUBELET "maxPods: 7", NULL);
        bool added;

        (void)state;
        assert_int_equal(image_policy_inherit(c, current), 0);
        assert_false(never_verifies(c));
        assert_int_equal(image_policy_add(current, &added), 0);
        assert_int_equal(image_policy_inherit(c, current), 0);
        assert_true(never_verifies(c));
        assert_non_null(strstr(c->kubelet_config_text, "maxPods: 7\n"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_policy_follows_the_gate),
                cmocka_unit_test(test_omitted_policy_is_inherited),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
