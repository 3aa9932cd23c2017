/* Settings that would stop a component are refused as new input, and valid variations are accepted. */
#include "templates/releases.h"
#include "tests/unit/config_wrong.h"

#define BASE                                                                                                 \
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nvip: {address: 192.0.2.100/24}\n---\n"
#define ARG(name, value) "{name: " name ", value: '" value "'}"
#define API(args)        CLUSTER "apiServer: {extraArgs: [" args "]}\n"
#define ETCD(args)       CLUSTER "etcd: {local: {extraArgs: [" args "]}}\n"
#define KUBELET_ARG(arg) INIT "nodeRegistration: {kubeletExtraArgs: [" arg "]}\n"
#define KUBELET CLUSTER "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define PROXY   CLUSTER "---\napiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"

static int load(const char *documents, struct config_flags flags, struct config **ret, struct error *e) {
        char text[2048];

        flags.node_name = "n1";
        flags.advertise_address = "192.0.2.11";
        snprintf(text, sizeof text, BASE "%s", documents);
        return config_parse(text, strlen(text), "f.yaml", &flags, ret, e);
}

static struct config *accept_input(const char *documents, struct config_flags flags) {
        struct config *c = NULL;
        struct error e = { 0 };

        flags.judge = true;
        if (load(documents, flags, &c, &e) < 0)
                fail_msg("%s%s", documents, e.message);
        return c;
}

static void test_refused_but_still_loaded_when_stored(void **state) {
        static const struct {
                const char *version, *text, *message;
        } t[] = {
                { "v1.30.0", API(ARG("enable-admission-plugins", "NodeRestriction,SecurityContextDeny")),
                  "admission plugin SecurityContextDeny was removed in Kubernetes 1.30" },
                { "v1.29.0", API(ARG("disable-admission-plugins", "PodSecurityPolicy")),
                  "PodSecurityPolicy was removed" },
                { "v1.34.3", API(ARG("insecure-port", "0")),
                  "--insecure-port was removed in or before Kubernetes 1.29" },
                { "v1.34.3", KUBELET_ARG(ARG("network-plugin", "cni")), "--network-plugin was removed" },
                { "v1.34.3", API(ARG("feature-gates", "A=true, TTLAfterFinished=true")),
                  "TTLAfterFinished was removed" },
                { "v1.33.4", API(ARG("feature-gates", "SidecarContainers=False")),
                  "SidecarContainers is locked to true" },
                { "v1.33.4", API(ARG("feature-gates", "AllowServiceLBStatusOnNonLB=true")),
                  "is locked to false" },
                { "v1.33.4", API(ARG("feature-gates", "NodeSwap")), "Write NodeSwap=true or NodeSwap=false" },
                { "v1.33.4", KUBELET "featureGates: {SidecarContainers: off}\n", "is locked to true" },
                { "v1.33.4", PROXY "featureGates: {NFTablesProxyMode: false}\n", "is locked to true" },
                { "v1.36.4", KUBELET "featureGates: {ImageVolume: false}\n", "is locked to true" },
                { "v1.36.4", KUBELET "featureGates: {GitRepoVolumeDriver: true}\n", "is locked to false" },
                { "v1.38.0", KUBELET "featureGates: {KubeletTracing: true}\n", "was removed in" },
                { "v1.38.0", KUBELET "featureGates: {NodeSwap: true}\n", "was removed in" },
                { "v1.38.0", KUBELET "featureGates: {PodLevelResources: false}\n", "is locked to true" },
                { "v1.37.0", KUBELET "featureGates: {HostnameOverride: false}\n", "is locked to true" },
                { "v1.34.3", API(ARG("anonymous-auth", "False")), "anonymous-auth is False, but" },
                { "v1.34.3", API(ARG("anonymous-auth", "0")), "anonymous-auth is 0, but" },
                { "v1.34.3", API(ARG("profiling", "no")), "--profiling: \"no\" is not a valid boolean" },
                { "v1.34.3",
                  API(ARG("authorization-mode", "Node,RBAC") "," ARG("authorization-config", "/a")),
                  "--authorization-config and --authorization-mode are mutually exclusive" },
                { "v1.34.3", API(ARG("oidc-client-id", "a") "," ARG("authentication-config", "/a")),
                  "--authentication-config and --oidc-client-id are mutually exclusive" },
                { "v1.34.3", API(ARG("oidc-issuer-url", "https://a.example")), "requires --oidc-client-id" },
                { "v1.34.3", API(ARG("authorization-mode", "Node,RBAC,Webhook")), "=Webhook requires" },
                { "v1.34.3", ETCD(ARG("enable-v2", "false")), "--enable-v2 was removed in etcd 3.6" },
                { "v1.34.3",
                  ETCD(ARG("experimental-corrupt-check-time", "1h") "," ARG("corrupt-check-time", "1h")),
                  "mutually exclusive" },
                { "v1.34.3",
                  ETCD(ARG("experimental-compact-hash-check-enabled",
                           "true") "," ARG("feature-gates", "CompactHashCheck=true")),
                  "mutually exclusive" },
                { "v1.33.4", ETCD(ARG("corrupt-check-time", "1h")), "Use --experimental-corrupt-check-time" },
                { "v1.33.4", ETCD(ARG("heartbeat-interval", "250")), "(1000 ms) must be at least 5 times" },
                { "v1.34.3", KUBELET "maxPods: \"200\"\n",
                  "maxPods: \"200\" must be a number. Remove the quotes" },
                { "v1.34.3", KUBELET "failSwapOn: 'false'\n", "must be true or false" },
                { "v1.34.3", KUBELET "featureGates: {NoSuchGate: 'true'}\n", "must be true or false" },
                { "v1.34.3", KUBELET "kubeReserved: {cpu: 1}\n", "kubeReserved.cpu must be a string" },
                { "v1.34.3", KUBELET "shutdownGracePeriod: 30\n", "must be a duration" },
                { "v1.34.3", PROXY "conntrack: {maxPerCore: '0'}\n",
                  "conntrack.maxPerCore: \"0\" must be a number" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *c = NULL;
                struct config_flags flags = { .kubernetes_version = t[i].version, .judge = true };
                struct error e = { 0 };

                if (load(t[i].text, flags, &c, &e) != -EINVAL || !strstr(e.message, t[i].message) ||
                    e.line < 7)
                        fail_msg("%sline %u: %s", t[i].text, e.line, e.message);
                flags.judge = false;
                if (load(t[i].text, flags, &c, &e) < 0)
                        fail_msg("stored: %s%s", t[i].text, e.message);
        }
}

static void test_accepted(void **state) {
        static const struct {
                const char *version, *text;
        } t[] = {
                { "v1.29.14", API(ARG("enable-admission-plugins", "SecurityContextDeny")) },
                { "v1.32.3", API(ARG("feature-gates", "SidecarContainers=false")) },
                { "v1.38.0", API(ARG("feature-gates", "EnvFiles=false")) },
                { "v1.33.4", API(ARG("feature-gates", "SidecarContainers = True,")) },
                { "v1.33.4",
                  API(ARG("feature-gates", "SidecarContainers=false") "," ARG("emulated-version", "1.32")) },
                { "v1.34.3", API(ARG("no-such-flag", "1") "," ARG("feature-gates", "NoSuchGate=true")) },
                { "v1.34.3", API(ARG("authorization-mode", "") "," ARG("authorization-config", "/a")) },
                { "v1.34.3", ETCD(ARG("force-new-cluster", "False")) },
                { "v1.34.3", ETCD(ARG("heartbeat-interval", "250") "," ARG("election-timeout", "1250")) },
                { "v1.34.3", ETCD(ARG("data-dir", "/var/lib/etcd/")) },
                { "v1.34.3",
                  ETCD(ARG("listen-client-urls", "https://localhost:2379,https://192.0.2.11:2379")) },
                { "v1.34.3", ETCD(ARG("listen-metrics-urls", "http://localhost:2381")) },
                { "v1.34.3", KUBELET_ARG(ARG("container-runtime-endpoint",
                                             "unix:///run/containerd/containerd.sock")) "---\n" CLUSTER },
                { "v1.34.3", KUBELET_ARG(ARG("container-runtime-endpoint",
                                             "/run/containerd/containerd.sock")) "---\n" CLUSTER },
                { "v1.34.3", KUBELET_ARG(ARG("hostname-override", "N1")) "---\n" CLUSTER },
                { "v1.34.3",
                  KUBELET "maxPods: 200\nfailSwapOn: False\nmemoryThrottlingFactor: 0.8\ncpuCFSQuota: null\n"
                          "reservedMemory: [{numaNode: 0, limits: {memory: 1024}}]\nfutureField: '1'\n" },
                { "v1.34.3",
                  INIT "bootstrapTokens: [{ttl: 2h}, {token: abcdef.0123456789abcdef}, {token: ''}]\n" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++)
                config_free(
                        accept_input(t[i].text, (struct config_flags){ .kubernetes_version = t[i].version }));
}

static void test_empty_strings_are_defaults(void **state) {
        CLEANUP(config_freep) struct config *plain = accept_input(CLUSTER, (struct config_flags){ 0 });
        CLEANUP(config_freep)
        struct config *empty = accept_input(
                CLUSTER
                "clusterName: ''\nkubernetesVersion: ''\ncontrolPlaneEndpoint: ''\nimageRepository: ''\n"
                "certificatesDir: ''\nencryptionAlgorithm: ''\ndns: {imageRepository: '', imageTag: ''}\n"
                "networking: {serviceSubnet: '', podSubnet: '', dnsDomain: ''}\n"
                "etcd: {local: {dataDir: '', imageRepository: '', imageTag: ''}}\n---\n" INIT
                "nodeRegistration: {name: '', criSocket: '', imagePullPolicy: ''}\ncertificateKey: ''\n"
                "localAPIEndpoint: {advertiseAddress: ''}\npatches: {directory: ''}\n",
                (struct config_flags){ 0 });
        CLEANUP(freep) char *a = NULL, *b = NULL;
        size_t size;

        (void)state;
        assert_int_equal(config_render(plain, false, &a, &size), 0);
        assert_int_equal(config_render(empty, false, &b, &size), 0);
        assert_string_equal(a, b);
}

static void test_version(void **state) {
        static const struct {
                const char *text, *kubelet, *version;
        } t[] = {
                { CLUSTER "kubernetesVersion: 1.33.4+acme.1\n", NULL, "v1.33.4+acme.1" },
                { CLUSTER "kubernetesVersion: v1.33.4_acme.1\n", NULL, "v1.33.4+acme.1" },
                { CLUSTER "kubernetesVersion: v1.33.4-eks-1-33-12\n", NULL, "v1.33.4-eks-1-33-12" },
                { CLUSTER "kubernetesVersion: v1.99.0\n", NULL, "v1.99.0" },
                { CLUSTER, "v1.30.3", "v1.30.3" },
                { CLUSTER "kubernetesVersion: v1.31.0\n", "v1.30.3", "v1.31.0" },
                { INIT "nodeRegistration: {ignorePreflightErrors: [KubeletVersion]}\n", "v1.30.3",
                  TMPL_DEFAULT_VERSION },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep)
                struct config *c =
                        accept_input(t[i].text, (struct config_flags){ .kubelet_version = t[i].kubelet });

                assert_string_equal(c->kubernetes_version, t[i].version);
                assert_int_equal(c->version_from_kubelet,
                                 t[i].kubelet && !strcmp(t[i].kubelet, t[i].version));
        }
}

static void collect(void *userdata, const char *text) {
        fprintf(userdata, "%s\n", text);
}

static void test_warnings(void **state) {
        static const char *const t[][2] = {
                { INIT "bootstrapTokens: [{ttl: 2h}]\n",
                  "bootstrapTokens[0] has no token, so none is created" },
                { CLUSTER "kubernetesVersion: v1.99.0\n", "v1.99.0 is newer than this release of triarch" },
                { CLUSTER "etcd: {local: {imageTag: 3.5.24-0}}\n", "etcd 3.5.24-0 does not start" },
                { CLUSTER "scheduler: {extraArgs: [" ARG("leader-elect", "False") "]}\n",
                  "leader-elect is false" },
                { CLUSTER "apiServer: {extraEnvs: [" ARG("https_proxy", "http://192.0.2.3") "]}\n",
                  "but not NO_PROXY" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *c = accept_input(t[i][0], (struct config_flags){ 0 });
                char warnings[2048] = "";
                FILE *f = fmemopen(warnings, sizeof warnings, "w");

                assert_non_null(f);
                config_warnings(c, collect, f);
                assert_int_equal(fclose(f), 0);
                if (!strstr(warnings, t[i][1]))
                        fail_msg("%s%s", t[i][0], warnings);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_refused_but_still_loaded_when_stored),
                cmocka_unit_test(test_accepted),
                cmocka_unit_test(test_empty_strings_are_defaults),
                cmocka_unit_test(test_version),
                cmocka_unit_test(test_warnings),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
