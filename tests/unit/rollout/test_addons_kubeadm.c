/* Changes to a kube-proxy ConfigMap that kubeadm created. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/rollout/apply/addons.h"
#include "agent/state/render/proxy_config.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEAD                                                                                                 \
        "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\nbindAddress: 0.0.0.0\n"
#define TRIARCH HEAD "clientConnection: {kubeconfig: /var/lib/kube-proxy/kubeconfig.conf}\n"
/* A field of each type that kubeadm writes without a value. */
#define KUBEADM(conntrack_min, mode)                                                                         \
        HEAD "bindAddressHardFail: false\n"                                                                  \
             "clientConnection: {burst: 0, contentType: '', kubeconfig: "                                    \
             "/var/lib/kube-proxy/kubeconfig.conf}\n"                                                        \
             "conntrack: {maxPerCore: null, min: " conntrack_min ", udpTimeout: 0s}\n"                       \
             "logging: {options: {json: {infoBufferSize: '0'}}}\n"                                           \
             "nodePortAddresses: null\nmode: '" mode "'\n"

static json_t *config_map(const char *text) {
        return json_pack("{s:{s:s}}", "data", "config.conf", text);
}

/* Merges a switch to nftables into the live text. On success the result must be the new ConfigMap. */
static int switch_to_nftables(const char *before, const char *live_text) {
        CLEANUP(jread_decref) json_t *old = config_map(before), *live = config_map(live_text);
        CLEANUP(jread_decref) json_t *new = config_map(TRIARCH "mode: nftables\n");
        char path[ADDON_PATH] = "";
        int r = addons_merge(old, new, &live, path);

        assert_true(r < 0 || json_equal(live, new));
        return r;
}

static void test_unset_fields_are_not_drift(void **state) {
        (void)state;
        assert_int_equal(switch_to_nftables(TRIARCH, KUBEADM("null", "")), 0);
}

static void test_edited_fields_are_drift(void **state) {
        (void)state;
        assert_int_equal(switch_to_nftables(TRIARCH, KUBEADM("null", "ipvs")), -EBUSY);
        assert_int_equal(switch_to_nftables(TRIARCH, KUBEADM("0", "")), -EBUSY);
        assert_int_equal(switch_to_nftables(TRIARCH, TRIARCH "featureGates: {Some: false}\n"), -EBUSY);
        assert_int_equal(switch_to_nftables(TRIARCH, "not: [yaml"), -EBUSY);
}

static void test_adopted_settings_are_not_drift(void **state) {
        CLEANUP(freep) char *settings = NULL;

        (void)state;
        assert_int_equal(proxy_config_customized(KUBEADM("null", ""), &settings), 0);
        assert_null(settings);
        assert_int_equal(proxy_config_customized(KUBEADM("0", "ipvs"), &settings), 0);
        assert_non_null(strstr(settings, "min: 0\n"));
        assert_null(strstr(settings, "udpTimeout"));
        assert_int_equal(switch_to_nftables(settings, KUBEADM("0", "ipvs")), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_unset_fields_are_not_drift),
                cmocka_unit_test(test_edited_fields_are_drift),
                cmocka_unit_test(test_adopted_settings_are_not_drift),
        };

        return cmocka_run_group_tests_name("addons_kubeadm", tests, NULL, NULL);
}
