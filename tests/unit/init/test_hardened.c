/* The hardened profile: the files of a new master against the CIS Benchmark and its manual page, and the
 * operator's own settings. */
#include "agent/base/config/profile.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/profile.h"
#include "agent/state/render/values.h"
#include "pki/kubelet.h"
#include "templates/words.h"
#include "tests/unit/cis_checks.h"
#include "tests/unit/doc_page.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"
#include <fnmatch.h>
#include <fts.h>
#include <pwd.h>

#define AGENT   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define CLUSTER "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define KUBELET "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

static char out[1 << 18];

/* `option` may be NULL. */
static int init(void *root, const char *text, const char *option) {
        char file[PATH_MAX];
        const char *words[] = { "triarch",
                                "init",
                                "--root",
                                root,
                                "--config",
                                tmp_path(root, "/cluster.yaml", file),
                                "--vip=192.0.2.100/24",
                                "--interface=eth0",
                                "--node-name=n1",
                                "--apiserver-advertise-address=192.0.2.11",
                                option,
                                NULL };

        tree_put(root, "/cluster.yaml", text);
        tree_put(root, "/etc/hostname", "n1\n");
        return program_run(words, out, sizeof out);
}

/* ---- the benchmark ---- */

static bool file_passes(const struct cis_check *c, const struct stat *st) {
        const struct passwd *user = getpwuid(st->st_uid);

        if (c->test == CIS_ETCD)
                return user && !strcmp(user->pw_name, "etcd");
        if (c->test == CIS_ROOT)
                return st->st_uid == geteuid() && st->st_gid == getegid();
        return !(st->st_mode & 07777 & ~strtoul(c->value, NULL, 8));
}

static bool files_pass(void *root, const struct cis_check *c) {
        char path[PATH_MAX];
        FTS *tree =
                fts_open((char *[]){ tmp_path(root, c->of, path), NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        size_t seen = 0, passed = 0;

        for (const FTSENT *f; (f = fts_read(tree));)
                if (f->fts_info != FTS_NS &&
                    (c->key ? fnmatch(c->key, f->fts_name, 0) == 0 : f->fts_level == 0)) {
                        seen++;
                        passed += file_passes(c, f->fts_statp);
                }
        fts_close(tree);
        assert_true(seen > 0);
        return passed == seen;
}

static char *render(void *root, const char *name) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(config_freep) struct config *c = NULL;
        char path[PATH_MAX], *text = NULL;
        size_t size;

        assert_int_equal(config_load(tmp_path(root, TRIARCH_CONFIG_FILE, path), NULL, &c, NULL), 0);
        assert_int_equal(render_values_new(&(struct phase_ctx){ .config = c, .root = root }, &v, NULL), 0);
        assert_int_equal(render_template(v, name, &text, &size, NULL), 0);
        return text;
}

/* Returns a field of a YAML text, with a list joined by commas, or NULL. */
static char *field(const char *text, const char *path) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *n;
        char value[1024];

        assert_int_equal(ydocs_parse(text, strlen(text), "", &docs, NULL), 0);
        if (!(n = fields_value(docs.items[0], path)))
                return NULL;
        snprintf(value, sizeof value, "%s", field_text(n));
        for (size_t i = 0; i < n->n; i++) {
                const struct ynode *item = n->items[i];

                snprintf(value + strlen(value), sizeof value - strlen(value), "%s%s", i ? "," : "",
                         field_text(item->kind == YNODE_MAP ? item->keys[0] : item));
        }
        return strdup(value);
}

/* Returns a flag or a field of a program, or NULL. */
static char *setting(void *root, const char *of, const char *key) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        CLEANUP(freep) char *text = NULL;

        if (!strcmp(of, "kubelet-flags"))
                return strstr(text = tree_get(root, "/var/lib/kubelet/kubeadm-flags.env"), key) ? strdup("")
                                                                                                : NULL;
        if (!strcmp(of, "kubelet"))
                return field(text = tree_get(root, "/var/lib/kubelet/config.yaml"), key);
        if (!strcmp(of, "kube-proxy"))
                return field(text = render(root, "kube-proxy-config"), key);
        assert_int_equal(static_pod_load(root, of, &pod, NULL), 0);
        return static_pod_flag(&pod, key) ? strdup(static_pod_flag(&pod, key)) : NULL;
}

static bool all_among(const char *list, const char *allowed) {
        for (const char *s = list; s; s = words_next(s))
                if (!words_contain(allowed, s, strcspn(s, ",")))
                        return false;
        return true;
}

static bool provider_among(void *root, const char *file, const char *allowed) {
        CLEANUP(freep) char *text = tree_get(root, file), *providers = field(text, "resources.providers");

        return providers && words_contain(allowed, providers, strcspn(providers, ","));
}

static bool passes(void *root, const struct cis_check *c) {
        CLEANUP(freep) char *v = *c->of == '/' ? NULL : setting(root, c->of, c->key);

        if (*c->of == '/')
                return files_pass(root, c);
        if (!v)
                return c->test == CIS_UNSET || c->test == CIS_MAY_BE || c->test == CIS_LACKS;
        switch (c->test) {
        case CIS_IS:
        case CIS_MAY_BE:
                return !strcmp(v, c->value);
        case CIS_HAS:
        case CIS_LACKS:
                return words_have(v, c->value) == (c->test == CIS_HAS);
        case CIS_AT_LEAST:
                return strtoul(v, NULL, 10) >= strtoul(c->value, NULL, 10);
        case CIS_AMONG:
                return all_among(v, c->value);
        case CIS_PROVIDER:
                return provider_among(root, v, c->value);
        default:
                return c->test == CIS_SET;
        }
}

/* Lists the failed checks as "ID ID ", and returns the number of all checks. */
static unsigned evaluate(void *root, bool scored, char failed[512]) {
        unsigned n = 0;

        *failed = '\0';
        for (const struct cis_check *c = cis_checks; c < cis_checks + ARRAY_SIZE(cis_checks); c++) {
                if (c->scored != scored)
                        continue;
                n += c == cis_checks || strcmp(c[-1].id, c->id) != 0;
                if (!passes(root, c))
                        snprintf(failed + strlen(failed), 512 - strlen(failed), "%s ", c->id);
        }
        printf("%u %s checks; failed: %s\n", n, scored ? "scored" : "other", failed);
        return n;
}

static void expect_listed(const char *heading, const char *failed) {
        CLEANUP(freep) char *page = doc_read("docs/reference/cis-benchmark.md");
        const char *end, *row = doc_table(page, heading, &end);
        char listed[512] = "", id[16];

        for (; row < end; row = strchr(row, '\n') + 1)
                if (sscanf(row, "| %15[0-9.] |", id) == 1)
                        snprintf(listed + strlen(listed), sizeof listed - strlen(listed), "%s ", id);
        assert_string_equal(listed, failed);
}

static void test_the_default_profile_is_kubeadms(void **state) {
        CLEANUP(freep) char *config = NULL;
        char failed[512], path[PATH_MAX];

        assert_int_equal(init(*state, AGENT, "--profile=default"), 0);
        assert_int_equal(evaluate(*state, true, failed), 65);
        assert_string_equal(failed,
                            "1.1.12 1.2.15 1.2.16 1.2.17 1.2.18 1.2.19 1.2.30 1.3.2 1.4.1 4.1.1 4.1.9 ");
        config = tree_get(*state, TRIARCH_CONFIG_FILE); /* older releases must still read it */
        assert_null(strstr(config, "profile"));
        assert_int_equal(access(tmp_path(*state, PROFILE_DIR, path), F_OK), -1);
}

static void test_the_manual_lists_the_failed_checks(void **state) {
        CLEANUP(freep) char *config = NULL;
        char failed[512];

        assert_int_equal(init(*state, AGENT, "--profile=hardened"), 0);
        assert_null(strstr(out, "FileRequired"));
        assert_int_equal(evaluate(*state, true, failed), 65);
        expect_listed("Scored checks that fail", failed);
        evaluate(*state, false, failed);
        expect_listed("Other checks that fail", failed);
        config = tree_get(*state, TRIARCH_CONFIG_FILE); /* older releases reject the field */
        assert_contains(config, "\nprofile: hardened\n");
        assert_int_equal(init(*state, AGENT "profile: hardened\n", NULL), 0);
        assert_contains(out, "nothing was changed");
}

/* ---- the operator's settings ---- */

static void expect_setting(void *root, const char *of, const char *key, const char *value) {
        CLEANUP(freep) char *found = setting(root, of, key);

        assert_string_equal(found ? found : "unset", value);
}

static void test_own_settings_win(void **state) {
        CLEANUP(freep) char *api = NULL;

        assert_int_equal(
                init(*state,
                     AGENT
                     "profile: hardened\n" CLUSTER
                     "etcd: {local: {extraArgs: [{name: tls-min-version, value: TLS1.3}]}}\n"
                     "apiServer: {extraArgs: [{name: profiling, value: 'true'}, {name: audit-log-path, "
                     "value: '-'},"
                     " {name: admission-control-config-file, value: /etc/own.yaml}]}\n" KUBELET
                     "serverTLSBootstrap: no\ntlsCipherSuites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]\n",
                     NULL),
                0);
        assert_contains(out, "will not verify kubelets");
        assert_contains(out, "replaces the file that enforces the baseline");
        api = tree_get(*state, KUBE_MANIFESTS_DIR "/" API ".yaml");
        assert_null(strstr(api, "profiling=false"));
        assert_null(strstr(api, PROFILE_AUDIT_DIR));
        expect_setting(*state, API, "profiling", "true");
        expect_setting(*state, API, "audit-policy-file", PROFILE_AUDIT_POLICY);
        expect_setting(*state, API, "kubelet-certificate-authority", "unset");
        expect_setting(*state, KCM, "profiling", "false");
        expect_setting(*state, "etcd", "cipher-suites", "unset");
        expect_setting(*state, "kubelet", "tlsCipherSuites", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
}

static void test_own_ca_volume_and_environment_win(void **state) {
        CLEANUP(freep) char *api = NULL;

        assert_int_equal(
                init(*state,
                     AGENT
                     "profile: hardened\n" CLUSTER
                     "etcd: {local: {extraEnvs: [{name: ETCD_TLS_MIN_VERSION, value: TLS1.3}]}}\n"
                     "apiServer: {extraArgs: [{name: kubelet-certificate-authority, value: "
                     "/etc/own-ca.crt}],\n"
                     " extraVolumes: [{name: logs, hostPath: /data/logs, mountPath: /var/log/kubernetes}]}\n",
                     NULL),
                0);
        api = tree_get(*state, KUBE_MANIFESTS_DIR "/" API ".yaml");
        assert_null(strstr(api, "hardened-audit-log"));
        expect_setting(*state, "kubelet", "serverTLSBootstrap", "unset");
        expect_setting(*state, "etcd", "cipher-suites", "unset");
}

static void test_node_specific_certificates_need_a_decision(void **state) {
        static const char flag[] = "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                                   "nodeRegistration: {kubeletExtraArgs: [{name: rotate-server-certificates, "
                                   "value: 'false'}]}\n";
        char text[1024], path[PATH_MAX], option[PATH_MAX + 16];

        snprintf(text, sizeof text, AGENT "profile: hardened\n%s", flag);
        assert_int_equal(init(*state, text, NULL), EXIT_INPUT);
        assert_contains(out, "kubeletExtraArgs gives the kubelet");
        tree_put(*state, "/patches/kubeletconfiguration.yaml", "serverTLSBootstrap: false\n");
        snprintf(option, sizeof option, "--patches=%s", tmp_path(*state, "/patches", path));
        assert_int_equal(init(*state, AGENT "profile: hardened\n", option), EXIT_INPUT);
        assert_contains(out, "a patch gives the kubelet");
        assert_int_equal(
                init(*state, AGENT "profile: hardened\nkubeletServingCertificates: unmanaged\n", option), 0);
}

/* The other masters could not read what this one would encrypt. */
static void test_a_repair_creates_no_key(void **state) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(keyring_done) struct keyring ring = { 0 };
        char path[PATH_MAX];

        assert_int_equal(init(*state, AGENT "keys: {encryption: {active: identity}}\n", NULL), 0);
        tree_put(*state, PKI_KUBELET_CURRENT, "");
        assert_int_equal(unlink(tmp_path(*state, KUBE_MANIFESTS_DIR "/" API ".yaml", path)), 0);
        assert_int_equal(config_load(tmp_path(*state, TRIARCH_CONFIG_FILE, path), NULL, &c, NULL), 0);
        assert_int_equal(encryption_at_init(*state, c, true, &ring, NULL), 0);
        assert_int_equal(ring.n, 0);
        assert_int_equal(unlink(tmp_path(*state, PKI_KUBELET_CURRENT, path)), 0); /* it has never run */
        assert_int_equal(encryption_at_init(*state, c, true, &ring, NULL), 0);
        assert_int_equal(ring.n, 1);
}

static void test_signed_kubelets_without_the_profile(void **state) {
        char path[PATH_MAX];

        assert_int_equal(init(*state, AGENT "kubeletServingCertificates: verified\n", NULL), 0);
        expect_setting(*state, "kubelet", "serverTLSBootstrap", "true");
        expect_setting(*state, API, "kubelet-certificate-authority", KUBE_CA_CRT);
        expect_setting(*state, API, "profiling", "unset");
        assert_int_equal(unlink(tmp_path(*state, KUBE_PKI_DIR "/ca.key", path)), 0);
        assert_int_equal(unlink(tmp_path(*state, KUBE_MANIFESTS_DIR "/kube-controller-manager.yaml", path)),
                         0);
        assert_int_equal(init(*state, AGENT "kubeletServingCertificates: verified\n", NULL), EXIT_INPUT);
        assert_contains(out, "its CA is external");
        assert_int_equal(init(*state, AGENT, "--profile=hard"), EXIT_INPUT);
        assert_contains(out, "hardened");
}

static bool has_default(void *root) {
        CLEANUP(config_freep) struct config *c = NULL;
        char path[PATH_MAX];

        assert_int_equal(config_load(tmp_path(root, TRIARCH_CONFIG_FILE, path), NULL, &c, NULL), 0);
        return c->kubelet_certs == KUBELET_CERTS_VERIFIED;
}

static void test_a_new_cluster_verifies_kubelets(void **state) {
        char path[PATH_MAX];

        assert_int_equal(init(*state, AGENT, NULL), 0);
        expect_setting(*state, "kubelet", "serverTLSBootstrap", "true");
        expect_setting(*state, API, "kubelet-certificate-authority", KUBE_CA_CRT);
        assert_int_equal(init(*state, AGENT, NULL), 0);
        assert_contains(out, "nothing was changed");
        /* An init that was interrupted before it stored the configuration. */
        assert_int_equal(unlink(tmp_path(*state, TRIARCH_CONFIG_FILE, path)), 0);
        assert_int_equal(init(*state, AGENT, NULL), 0);
        assert_true(has_default(*state));
}

static void test_an_existing_cluster_gets_no_default(void **state) {
        char path[PATH_MAX];

        assert_int_equal(init(*state, AGENT "kubeletServingCertificates: unmanaged\n", NULL), 0);
        assert_int_equal(unlink(tmp_path(*state, TRIARCH_CONFIG_FILE, path)), 0);
        for (int run = 0; run < 2; run++) { /* with only the manifests, then with the configuration */
                assert_int_equal(init(*state, AGENT, NULL), 0);
                assert_false(has_default(*state));
        }
}

static void test_settings_that_keep_the_default_off(void **state) {
#define FLAG(name, value)                                                                                    \
        "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"                                 \
        "nodeRegistration: {kubeletExtraArgs: [{name: " name ", value: '" value "'}]}\n"
        static const char *const cases[][2] = {
                { AGENT KUBELET "serverTLSBootstrap: false\n", "keep it from requesting" },
                { AGENT KUBELET "featureGates: {RotateKubeletServerCertificate: false}\n", "keep it from" },
                { AGENT FLAG("rotate-server-certificates", "false"), "keep it from requesting" },
                { AGENT FLAG("cloud-provider", "external"), "a cloud provider" },
                { AGENT CLUSTER
                  "controllerManager: {extraArgs: [{name: controllers, value: '*,-csrsigning'}]}\n",
                  "keep kube-controller-manager from signing" },
                { AGENT CLUSTER
                  "apiServer: {extraArgs: [{name: kubelet-certificate-authority, value: " KUBE_CA_CRT "}]}\n",
                  "you have set --kubelet-certificate-authority" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char root[PATH_MAX];

                snprintf(root, sizeof root, "%s/%zu", (char *)*state, i);
                assert_int_equal(mkdir(root, 0700), 0);
                assert_int_equal(init(root, cases[i][0], NULL), 0);
                assert_contains(out, cases[i][1]);
                assert_false(has_default(root));
        }
}

static void test_an_external_ca_keeps_the_default_off(void **state) {
        static const char *const gone[] = { KUBE_PKI_DIR "/ca.key", TRIARCH_CONFIG_FILE,
                                            KUBE_MANIFESTS_DIR "/kube-apiserver.yaml",
                                            KUBE_MANIFESTS_DIR "/kube-controller-manager.yaml" };
        char path[PATH_MAX];

        assert_int_equal(init(*state, AGENT "kubeletServingCertificates: unmanaged\n", NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(gone); i++)
                assert_int_equal(unlink(tmp_path(*state, gone[i], path)), 0);
        assert_int_equal(init(*state, AGENT, NULL), 0);
        assert_contains(out, "serving certificates, because the cluster's CA is external");
        assert_false(has_default(*state));
}

static void test_the_older_audit_policy_is_accepted_and_updated(void **state) {
        const struct config hardened = { .profile = PROFILE_HARDENED };
        CLEANUP(freep) char *policy = NULL, *current = NULL, *updated = NULL, *kept = NULL;
        struct error e;

        assert_int_equal(file_read("tests/samples/audit-policy-0.6.0.yaml", 65536, &policy, NULL), 0);
        assert_int_equal(init(*state, AGENT, "--profile=hardened"), 0);
        current = tree_get(*state, PROFILE_AUDIT_POLICY);
        assert_string_not_equal(policy, current);
        tree_put(*state, PROFILE_AUDIT_POLICY, policy);
        assert_int_equal(init(*state, AGENT, "--profile=hardened"), 0);
        assert_int_equal(profile_files_prepare(*state, &hardened, &e), 0);
        updated = tree_get(*state, PROFILE_AUDIT_POLICY);
        assert_string_equal(updated, current);

        policy[2] = 'w'; /* the operator has edited it */
        tree_put(*state, PROFILE_AUDIT_POLICY, policy);
        assert_int_not_equal(init(*state, AGENT, "--profile=hardened"), 0);
        assert_int_equal(profile_files_prepare(*state, &hardened, &e), 0);
        kept = tree_get(*state, PROFILE_AUDIT_POLICY);
        assert_string_equal(kept, policy);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_the_default_profile_is_kubeadms),
                tmp_test(test_the_manual_lists_the_failed_checks),
                tmp_test(test_own_settings_win),
                tmp_test(test_own_ca_volume_and_environment_win),
                tmp_test(test_node_specific_certificates_need_a_decision),
                tmp_test(test_a_repair_creates_no_key),
                tmp_test(test_signed_kubelets_without_the_profile),
                tmp_test(test_a_new_cluster_verifies_kubelets),
                tmp_test(test_an_existing_cluster_gets_no_default),
                tmp_test(test_settings_that_keep_the_default_off),
                tmp_test(test_an_external_ca_keeps_the_default_off),
                tmp_test(test_the_older_audit_policy_is_accepted_and_updated),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
