/* What differs by version: kubeadm's v1beta3 and what migrate makes of it, gates, arguments that are gone. */
#include "agent/base/config/migrate.h"
#include "tests/unit/config_text.h"

#define V1_36 "kubernetesVersion: v1.36.2\n" /* the last minor version with PublicKeysECDSA */

/* ---- v1beta3 ---- */

static const char v1beta3[] =
        OLD "ClusterConfiguration\ncontrolPlaneEndpoint: api.example:6443\n" V1_36
            "apiServer:\n  timeoutForControlPlane: 6m0s\n  certSANs: [a.example]\n"
            "  extraArgs: {v: '2', audit-log-maxage: '3'}\n"
            "controllerManager: {extraArgs: {v: '4'}}\nscheduler: {extraArgs: {v: '5'}}\n"
            "etcd: {local: {dataDir: /d, extraArgs: {quota-backend-bytes: '8'}}}\n"
            "featureGates: {PublicKeysECDSA: false}\n---\n" OLD
            "InitConfiguration\nnodeRegistration:\n  name: n1\n  kubeletExtraArgs: {node-labels: a=b}\n"
            "localAPIEndpoint: {advertiseAddress: 10.0.0.1}\n";

static const char v1beta4[] =
        CLUSTER "controlPlaneEndpoint: api.example:6443\n" V1_36 "apiServer:\n  certSANs: [a.example]\n"
                "  extraArgs: [{name: audit-log-maxage, value: '3'}, {name: v, value: '2'}]\n"
                "controllerManager: {extraArgs: [{name: v, value: '4'}]}\n"
                "scheduler: {extraArgs: [{name: v, value: '5'}]}\n"
                "etcd: {local: {dataDir: /d, extraArgs: [{name: quota-backend-bytes, value: '8'}]}}\n"
                "encryptionAlgorithm: RSA-2048\n---\n" INIT
                "nodeRegistration:\n  name: n1\n  kubeletExtraArgs: [{name: node-labels, value: a=b}]\n"
                "localAPIEndpoint: {advertiseAddress: 10.0.0.1}\n"
                "timeouts: {controlPlaneComponentHealthCheck: 6m}\n";

static void test_v1beta3_means_the_same(void **state) {
        CLEANUP(config_freep) struct config *a = parse(v1beta3, NULL), *b = parse(v1beta4, NULL);

        (void)state;
        assert_int_equal(a->timeouts.control_plane_us, 360000000); /* timeoutForControlPlane */
        assert_int_equal(a->feature_gates.n, 1);
        config_free(TAKE_PTR(a));
        a = parse(v1beta3, NULL);
        free(a->feature_gates.items[0].name); /* the one thing that is said in another way */
        free(a->feature_gates.items);
        a->feature_gates = (struct feature_gates){ 0 };
        expect_equal(a, b);
        expect_round_trip(a);
}

static char *migrate(const char *text) {
        char *out = NULL;
        size_t size;
        struct error e = { 0 };

        if (config_migrate(text, strlen(text), "old.yaml", &out, &size, &e) < 0)
                fail_msg("%u:%u: %s", e.line, e.column, e.message);
        return out;
}

static void test_migrate(void **state) {
        CLEANUP(freep) char *once = migrate(v1beta3), *twice = migrate(once);
        CLEANUP(config_freep) struct config *a = parse(once, NULL), *b = parse(v1beta4, NULL);

        (void)state;
        expect_equal(a, b);
        assert_string_equal(once, twice);
        assert_null(strstr(once, "v1beta3"));
        assert_null(strstr(once, "PublicKeysECDSA"));
}

static void test_migrate_moves_and_keeps(void **state) {
        CLEANUP(freep)
        char *out = migrate(
                "# gone\n" OLD "ClusterConfiguration\n" V1_36 "apiServer: {timeoutForControlPlane: 6m}\n"
                "featureGates: {PublicKeysECDSA: true, RootlessControlPlane: false}\n---\n" OLD
                "JoinConfiguration\ndiscovery: {timeout: 3m, bootstrapToken: {token: " TOKEN "}}\n---\n"
                "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 50\n");

        (void)state;
        assert_string_equal(
                out, "---\n" CLUSTER V1_36 "apiServer: {}\nfeatureGates:\n  RootlessControlPlane: false\n"
                     "encryptionAlgorithm: ECDSA-P256\n---\n" JOIN
                     "discovery:\n  bootstrapToken:\n    token: " TOKEN "\ntimeouts:\n  discovery: 3m\n---\n"
                     "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
                     "maxPods: 50\n---\n" INIT "timeouts:\n  controlPlaneComponentHealthCheck: 6m\n");
}

static void test_migrate_refuses_what_is_wrong(void **state) {
        static const char text[] = OLD "ClusterConfiguration\napiServer: {extraArgs: {v: 2}}\n";
        struct error e = { 0 };
        char *out = NULL;
        size_t size;

        (void)state;
        assert_int_equal(config_migrate(text, sizeof text - 1, "f", &out, &size, &e), -EINVAL);
        assert_null(out);
        assert_int_equal(e.line, 3);
        assert_non_null(strstr(e.message, "extraArgs[\"v\"]: must be a string, but 2 is a number"));
}

/* ---- gates ---- */

static void test_gates(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "---\n" CLUSTER "kubernetesVersion: v1.34.1\n"
                                         "featureGates: {NodeLocalCRISocket: false, PublicKeysECDSA: true}\n",
                                 NULL);
        static const struct wrong t[] = {
                { VIP "---\n" CLUSTER "featureGates: {Bogus: true}\n" V1_36, 10, 16,
                  "kubeadm 1.36 does not have the feature gate \"Bogus\"" },
                { VIP "---\n" CLUSTER "featureGates: {NodeLocalCRISocket: false}\n" V1_36, 10, 36,
                  "cannot be false in Kubernetes 1.36" },
                { VIP "---\n" CLUSTER "featureGates: {EtcdLearnerMode: true}\n", 10, 16,
                  "does not have the feature gate" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.30.1\nfeatureGates: {EtcdLearnerMode: false}\n",
                  11, 33, "cannot be false: an etcd member always joins as a learner" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.31.0\nfeatureGates: {NodeLocalCRISocket: true}\n",
                  11, 16, "kubeadm 1.31 does not have the feature gate" },
                { VIP "---\n" CLUSTER "featureGates: {RootlessControlPlane: true}\n", 10, 38, "run as root" },
                { VIP "---\n" CLUSTER
                      "kubernetesVersion: 1.35.0\nfeatureGates: {ControlPlaneKubeletLocalMode: false}\n",
                  11, 46, "cannot be false in Kubernetes 1.35" },
                { VIP "---\n" CLUSTER
                      "kubernetesVersion: 1.35.0\nfeatureGates: {WaitForAllControlPlaneComponents: true}\n",
                  11, 16,
                  "kubeadm 1.35 does not have the feature gate \"WaitForAllControlPlaneComponents\" "
                  "anymore" },
                { VIP "---\n" CLUSTER
                      "kubernetesVersion: 1.31.0\nfeatureGates: {UpgradeAddonsBeforeControlPlane: false}\n",
                  11, 16, "kubeadm 1.31 does not have the feature gate" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.37.0\nfeatureGates: {PublicKeysECDSA: true}\n",
                  11, 16, "Use encryptionAlgorithm: ECDSA-P256 instead" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.37.0\nfeatureGates: {NodeLocalCRISocket: true}\n",
                  11, 16, "kubeadm 1.37 does not have the feature gate" },
                { VIP "---\n" CLUSTER
                      "encryptionAlgorithm: RSA-2048\nfeatureGates: {PublicKeysECDSA: true}\n" V1_36,
                  10, 22, "Remove the gate" },
                { VIP "---\n" CLUSTER "featureGates: {PublicKeysECDSA: 'true'}\n", 10, 33,
                  "must be true or false" },
                { VIP "---\n" CLUSTER "featureGates: [PublicKeysECDSA]\n", 10, 15,
                  "must be a map, not a list" },
        };

        (void)state;
        assert_int_equal(c->alg, ALG_ECDSA_P256);
        assert_false(config_gate(c, "NodeLocalCRISocket", true));
        assert_true(config_gate(c, "Other", true));
        expect_round_trip(c);
        EXPECT(t);
}

/* Its default, said: a master's kubelet goes to the endpoint. */
static void test_gate_with_its_default(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "---\n" CLUSTER "kubernetesVersion: v1.31.1\n"
                                         "featureGates: {ControlPlaneKubeletLocalMode: false}\n",
                                 NULL);

        (void)state;
        assert_false(config_gate(c, "ControlPlaneKubeletLocalMode", true));
}

/* A file that an earlier release wrote, with a gate that its table had for a version too many. */
static void test_own_file_has_an_old_gate(void **state) {
        static const char text[] = HAS_VIP "---\n" CLUSTER "kubernetesVersion: v1.35.0\n"
                                           "featureGates: {WaitForAllControlPlaneComponents: true}\n";
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e = { 0 };

        (void)state;
        assert_int_equal(config_parse(text, strlen(text), "/r/etc/triarch/config.yaml", NULL, &c, &e), 0);
}

/* ---- arguments that are gone ---- */

static void test_removed_arguments(void **state) {
        static const struct wrong t[] = {
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.33.0\netcd: {local: {imageTag: 3.7.0-0}}\n", 11,
                  26, "etcd 3.7.0-0 does not start with the default flags of Kubernetes v1.33.0" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.37.0\n---\n"
                      "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
                      "featureGates:\n  SidecarContainers: true\n",
                  15, 3,
                  "KubeletConfiguration.featureGates: SidecarContainers was removed in Kubernetes 1.37" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.37.0\netcd:\n  local:\n    extraArgs:\n"
                      "    - {name: experimental-max-learners, value: '2'}\n",
                  14, 14,
                  "etcd.local.extraArgs: --experimental-max-learners was removed in etcd 3.7. Use --max" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.33.0\napiServer:\n  extraArgs:\n"
                      "  - {name: cloud-provider, value: external}\n",
                  13, 12, "apiServer.extraArgs: --cloud-provider was removed in Kubernetes 1.33" },
                { VIP "---\n" CLUSTER "kubernetesVersion: 1.37.0\nscheduler:\n  extraArgs:\n"
                      "  - {name: feature-gates, value: 'SidecarContainers=true'}\n",
                  13, 12, "scheduler.extraArgs: --feature-gates: SidecarContainers was removed in" },
                { VIP "---\n" INIT "nodeRegistration:\n  kubeletExtraArgs:\n"
                      "  - {name: pod-infra-container-image, value: a}\n",
                  12, 12, "nodeRegistration.kubeletExtraArgs: --pod-infra-container-image was removed in" },
        };
        CLEANUP(config_freep)
        struct config *c =
                parse(HAS_VIP "---\n" CLUSTER "kubernetesVersion: v1.37.0\netcd: {local: {imageTag: "
                              "3.6.11-0, extraArgs: [{name: experimental-max-learners, value: '2'}]}}\n",
                      NULL);

        (void)state;
        assert_int_equal(c->etcd.extra_args.n, 1);
        EXPECT(t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_v1beta3_means_the_same),
                cmocka_unit_test(test_migrate),
                cmocka_unit_test(test_migrate_moves_and_keeps),
                cmocka_unit_test(test_migrate_refuses_what_is_wrong),
                cmocka_unit_test(test_gates),
                cmocka_unit_test(test_gate_with_its_default),
                cmocka_unit_test(test_own_file_has_an_old_gate),
                cmocka_unit_test(test_removed_arguments),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
