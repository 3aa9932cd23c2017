/* What joiners are sent, and what a second run makes, after `kubeadm upgrade`: the ConfigMaps as
 * kubeadm 1.36.2 wrote them (measured, kubeadm-objects-1.36.2.json), and the static pods that run. */
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/state/render/live_config.h"
#include "agent/state/render/static_pod.h"
#include "tests/unit/kube_server.h"

#include <errno.h>
#include <signal.h>

static const char config_text[] =
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: host1\n"
        "vip: { address: 172.18.0.192/22, interface: eth0, priority: 230 }\n---\n"
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
        "localAPIEndpoint: {advertiseAddress: 172.18.0.154}\n"
        "bootstrapTokens: [{token: abcdef.0123456789abcdef}]\n---\n"
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.35.1\n"
        "encryptionAlgorithm: RSA-2048\nnetworking: {podSubnet: 10.244.0.0/16}\n"
        "---\nkind: KubeletConfiguration\napiVersion: kubelet.config.k8s.io/v1beta1\nclusterDomain: "
        "cluster.local\n";

/* Of the ConfigMap; `from` replaced by `to` in its text. */
static char *measured(const char *name, const char *key, const char *from, const char *to) {
        json_t *list = json_load_file("tests/unit/kubeadm-objects-1.36.2.json", 0, NULL), *o;
        char *text = NULL;
        size_t i;

        assert_non_null(list);
        json_array_foreach(list, i, o) {
                const char *found = kube_string(o, "data", key, NULL), *at;

                if (!found || strcmp(kube_string(o, "metadata", "name", NULL), name) != 0)
                        continue;
                at = from ? strstr(found, from) : found;
                assert_non_null(at);
                assert_true(asprintf(&text, "%.*s%s%s", (int)(at - found), found, from ? to : "",
                                     at + (from ? strlen(from) : 0)) > 0);
        }
        json_decref(list);
        assert_non_null(text);
        return text;
}

static char *reply(const char *key, char *text) {
        json_t *o = json_pack("{s:{s:s}}", "data", key, text);
        char *body = json_dumps(o, JSON_COMPACT), *all;

        assert_true(
                asprintf(&all,
                         "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n%s",
                         body) > 0);
        free(text);
        free(body);
        json_decref(o);
        return all;
}

static struct config *load(void) {
        struct config *c = NULL;
        struct error e = { 0 };

        if (config_parse(config_text, strlen(config_text), "t", NULL, &c, &e) < 0)
                fail_msg("%u: %s", e.line, e.message);
        return c;
}

/* The configuration that is in force when the ConfigMaps say this; owns the texts. */
static int judge(void *state, char *cluster, char *kubelet, struct config **ret, struct error *e) {
        char *const replies[] = { reply("ClusterConfiguration", cluster), reply("kubelet", kubelet), NULL };
        struct config *c = load();
        struct kube_server s;
        struct kube *k = NULL;
        char path[PATH_MAX];
        int r;

        server_start(&s, state, (const char *const *)replies);
        assert_int_equal(kube_open(tmp_path(state, KUBE_DIR "/admin.conf", path), s.url, &k, e), 0);
        r = live_config_by(c, state, k, ret, e);
        kube_free(k);
        server_stop(&s);
        config_free(c);
        free(replies[0]);
        free(replies[1]);
        return r;
}

static void test_what_init_made_is_in_force(void **state) {
        struct config *now;
        struct error e = { 0 };

        server_make_pki(*state);
        if (judge(*state, measured("kubeadm-config", "ClusterConfiguration", "v1.36.2", "v1.35.1"),
                  measured("kubelet-config", "kubelet", NULL, NULL), &now, &e) != 0)
                fail_msg("%s", e.message);
        assert_null(now);
}

static void test_an_upgraded_cluster(void **state) {
        CLEANUP(config_freep) struct config *now = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error e = { 0 };
        size_t size;

        server_make_pki(*state);
        if (judge(*state,
                  measured("kubeadm-config", "ClusterConfiguration", "apiServer: {}",
                           "apiServer:\n  certSANs: [api.example.org]\n  extraArgs:\n"
                           "  - {name: audit-log-maxage, value: \"7\"}"),
                  measured("kubelet-config", "kubelet", "memorySwap: {}", "maxPods: 200"), &now, &e) != 1)
                fail_msg("%u: %s", e.line, e.message);
        assert_string_equal(now->kubernetes_version, "v1.36.2");
        assert_int_equal(now->cert_sans.n, 1);
        assert_string_equal(now->cert_sans.items[0], "api.example.org");
        assert_string_equal(now->api_server.extra_args.items[0].value, "7");
        assert_non_null(strstr(now->kubelet_config_text, "maxPods: 200"));
        /* What is this machine's, and triarch's, stays. */
        assert_string_equal(now->node_name, "host1");
        assert_int_equal(now->vips.items[0].priority, 230);
        assert_int_equal(config_render(now, true, &text, &size), 0);
        assert_non_null(strstr(text, "kubernetesVersion: v1.36.2\n"));
        assert_null(strstr(text, "host1"));
}

/* Of before 1.31: what v1beta3 has no word for is as it was. */
static void test_an_old_cluster(void **state) {
        static const char cluster[] =
                "apiServer:\n  extraArgs:\n    audit-log-maxage: \"7\"\n  timeoutForControlPlane: 4m0s\n"
                "apiVersion: kubeadm.k8s.io/v1beta3\ncertificatesDir: /etc/kubernetes/pki\n"
                "clusterName: kubernetes\ncontrolPlaneEndpoint: 172.18.0.192:6443\ncontrollerManager: {}\n"
                "dns: {}\netcd:\n  local:\n    dataDir: /var/lib/etcd\nimageRepository: registry.k8s.io\n"
                "kind: ClusterConfiguration\nkubernetesVersion: v1.30.14\nnetworking:\n"
                "  dnsDomain: cluster.local\n  podSubnet: 10.244.0.0/16\n  serviceSubnet: 10.96.0.0/12\n"
                "scheduler: {}\n";
        CLEANUP(config_freep) struct config *now = NULL;
        struct error e = { 0 };

        server_make_pki(*state);
        if (judge(*state, strdup(cluster), measured("kubelet-config", "kubelet", NULL, NULL), &now, &e) != 1)
                fail_msg("%u: %s", e.line, e.message);
        assert_string_equal(now->kubernetes_version, "v1.30.14");
        assert_string_equal(now->api_server.extra_args.items[0].value, "7");
        assert_int_equal(now->alg, ALG_RSA_2048);
        assert_null(strstr(now->kubelet_config_text, "cacheTTL")); /* the same: it stays what was given */
}

static void test_a_version_that_is_not_known(void **state) {
        struct config *now;
        struct error e = { 0 };

        server_make_pki(*state);
        assert_true(judge(*state, measured("kubeadm-config", "ClusterConfiguration", "v1.36.2", "v2.0.0"),
                          measured("kubelet-config", "kubelet", NULL, NULL), &now, &e) < 0);
        assert_null(now);
        assert_non_null(strstr(e.message, "v2.0.0"));
        assert_string_equal(e.file, "ConfigMap kube-system/kubeadm-config");
}

static void put_pod(void *state, const char *name, const char *image) {
        char path[PATH_MAX], file[128], text[512];

        snprintf(file, sizeof file, "/etc/kubernetes/manifests/%s.yaml", name);
        snprintf(text, sizeof text, "spec:\n  containers:\n  - command: [%s]\n    image: %s\n", name, image);
        tmp_path(state, file, path);
        *strrchr(path, '/') = '\0';
        assert_int_equal(file_mkdir_p(path, 0755), 0);
        path[strlen(path)] = '/';
        assert_int_equal(file_write(path, 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

/* The API server does not answer, or is not asked: then the static pods say what runs. */
static void test_static_pods(void **state) {
        CLEANUP(config_freep) struct config *c = load();
        CLEANUP(config_freep) struct config *now = NULL;
        struct phase_ctx ctx = { .root = *state, .config = c };
        struct error e = { 0 };

        put_pod(*state, "kube-apiserver", "registry.k8s.io/kube-apiserver:v1.35.1");
        put_pod(*state, "etcd", "registry.k8s.io/etcd:3.6.6-0");
        assert_int_equal(live_config(c, *state, true, &now, &e), 0);
        assert_int_equal(live_config_upgraded(&ctx, &c, &e), 0);
        assert_false(ctx.upgraded);

        put_pod(*state, "etcd", "mirror.example:5000/k8s/etcd:3.7.0-0@sha256:00");
        assert_int_equal(live_config(c, *state, true, &now, &e), 1);
        assert_string_equal(now->kubernetes_version, "v1.35.1");
        assert_string_equal(now->etcd_image_repository, "mirror.example:5000/k8s");
        assert_string_equal(now->etcd_image_tag, "3.7.0-0");

        put_pod(*state, "kube-scheduler", "registry.k8s.io/kube-scheduler:v1.36.2"); /* any of them will do */
        assert_int_equal(live_config_upgraded(&ctx, &c, &e), 0);
        assert_true(ctx.upgraded);
        assert_ptr_equal(ctx.config, c);
        assert_string_equal(c->kubernetes_version, "v1.36.2");
        assert_int_equal(c->bootstrap_tokens.n, 1); /* which no file has */

        put_pod(*state, "kube-apiserver", "registry.k8s.io/kube-apiserver:v2.0.0");
        assert_true(live_config_upgraded(&ctx, &c, &e) < 0);
        assert_non_null(strstr(e.message, "v2.0.0"));
        assert_string_equal(c->kubernetes_version, "v1.36.2");
}

static void test_compare(void **state) {
        (void)state;
        assert_true(live_config_compare("v1.36.2", "v1.35.10") > 0);
        assert_true(live_config_compare("v1.35.9", "v1.35.10") < 0);
        assert_int_equal(live_config_compare("v3.6.8-0", "3.6.8-0"), 0);
        assert_true(live_config_compare("3.6.8-1", "3.6.8-0") > 0);
        assert_true(live_config_compare("3.6.8-0", "3.6.8") > 0);
        assert_true(live_config_compare("", "3.6") < 0);
}

static bool same(const char *a, const char *b) {
        return live_config_same(a, strlen(a), b, strlen(b));
}

static void test_zero_is_absent(void **state) {
        (void)state;
        assert_true(same("a: 1\nb: {c: 0s, d: {}, e: \"\"}\n", "a: 1\n"));
        assert_true(same("a: 1\n", "a: 1\nb: null\n"));
        assert_false(same("a: 1\nb: false\n", "a: 1\n")); /* what is left out may be true */
        assert_false(same("a: 1\nb: {c: 1s}\n", "a: 1\n"));
        assert_false(same("a: [1, 2]\n", "a: [2, 1]\n"));
        assert_false(same("a: [\n", "a: [\n"));
}

/* Each level once: twice would not end within a lifetime. */
static void test_deep_maps_are_compared(void **state) {
        char text[256] = "";

        (void)state;
        for (unsigned i = 0; i < 30; i++)
                strncat(text, "{a: ", sizeof text - strlen(text) - 1);
        strncat(text, "1", 2);
        for (unsigned i = 0; i < 30; i++)
                strncat(text, "}", 2);
        assert_true(same(text, text));
}

static void test_pod(void **state) {
        static const char text[] = "spec:\n  containers:\n  - command: [x, --port=1, --port=2, --porta=3]\n"
                                   "    image: x\n    livenessProbe: {httpGet: {path: /livez}}\n";
        struct static_pod_image image;
        struct static_pod pod;
        struct error e = { 0 };

        (void)state;
        assert_int_equal(static_pod_parse(text, strlen(text), "x.yaml", &pod, &e), 0);
        assert_string_equal(static_pod_flag(&pod, "port"), "2");
        assert_null(static_pod_flag(&pod, "por"));
        assert_string_equal(static_pod_liveness(&pod), "/livez");
        assert_int_equal(static_pod_image(&pod, &image), -EINVAL);
        static_pod_done(&pod);
        assert_true(static_pod_parse("a: 1\n", 5, "x.yaml", &pod, &e) < 0);
        assert_string_equal(e.file, "x.yaml");
        assert_int_equal(static_pod_image_split("h:5/a/etcd@sha256:00", &image), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_what_init_made_is_in_force),
                tmp_test(test_an_upgraded_cluster),
                tmp_test(test_an_old_cluster),
                tmp_test(test_a_version_that_is_not_known),
                tmp_test(test_static_pods),
                cmocka_unit_test(test_compare),
                cmocka_unit_test(test_zero_is_absent),
                cmocka_unit_test(test_deep_maps_are_compared),
                cmocka_unit_test(test_pod),
        };

        signal(SIGPIPE, SIG_IGN);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
