/* Which files a pod needs, where they are on the host, and what is reported when one is unusable. */
#include "agent/state/render/named_files.h"
#include "tests/unit/tree_file.h"
#include <errno.h>

#define ADMISSION "kind: AdmissionConfiguration\nplugins:\n"

static const struct config config = { .cert_dir = (char *)"/etc/kubernetes/pki" };
static char said[8192];

static const char *problems_of(const struct named_files *list) {
        char text[NAMED_TEXT_SIZE];

        *said = '\0';
        for (size_t i = 0; i < list->n; i++)
                if (named_file_problem(&list->v[i], text))
                        snprintf(said + strlen(said), sizeof said - strlen(said), "%s: %s\n",
                                 list->v[i].optional ? "optional" : "required", text);
        return said;
}

/* The host's /srv/conf is mounted at /conf. `volume` is one more entry of spec.volumes, or "". */
static const char *problems(void *root, const char *words, const char *volume) {
        CLEANUP(named_files_done) struct named_files list = { .root = root, .config = &config };
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        char text[2048];
        struct error e;

        snprintf(text, sizeof text,
                 "spec:\n  containers:\n  - command: [kube-apiserver, %s]\n    volumeMounts:\n"
                 "    - {name: conf, mountPath: /conf/}\n    - {name: conf, mountPath: /one, subPath: "
                 "a.yaml}\n"
                 "    - {name: scratch, mountPath: /scratch}\n    - {name: pki, mountPath: "
                 "/etc/kubernetes/pki}\n"
                 "  volumes: [{name: conf, hostPath: {path: /srv/conf}}, {name: scratch, emptyDir: {}},\n"
                 "    {name: pki, hostPath: {path: /etc/kubernetes/pki/}}, %s]\n",
                 words, volume);
        assert_int_equal(static_pod_parse(text, strlen(text), "pod", &pod, &e), 0);
        named_files_add_pod(&list, "kube-apiserver", &pod);
        return problems_of(&list);
}

static void test_usable_flags_are_not_reported(void **state) {
        static const char *const words[] = {
                "--audit-policy-file=/conf/a.yaml",
                "--audit-policy-file=/conf//sub/../a.yaml",
                "--audit-policy-file=/one",
                "--audit-policy-file=/gone, --audit-policy-file=/conf/a.yaml",
                "--audit-policy-file=",
                "--audit-policy-file=/scratch/written-by-a-sidecar",
                "--audit-policy-file=/conf/$(NAME)",
                "--audit-log-path=/var/log/audit.log, --log-file=/x.log, --runtime-config=api/all=true",
                "--client-ca-file=/etc/kubernetes/pki/ca.crt, --cloud-config=/dev/null",
                "--etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key",
        };

        tree_put(*state, "/srv/conf/a.yaml", "x");
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                assert_string_equal(problems(*state, words[i], ""), "");
}

static void test_unusable_flags_are_reported(void **state) {
        static const char *const cases[][2] = {
                { "--encryption-provider-config=/conf/keys.yaml",
                  "--encryption-provider-config names /conf/keys.yaml (/srv/conf/keys.yaml on the host), "
                  "which does not exist" },
                { "--audit-policy-file=/srv/conf/a.yaml", "/srv/conf/a.yaml, which is not in any volume" },
                { "--audit-policy-file=/confidential/a.yaml", "not in any volume" },
                { "--audit-policy-file=a.yaml", "names /a.yaml, which is not in any volume" },
                { "--audit-policy-file=/conf", "which is a directory" },
                { "--token-auth-file, /conf/tokens.csv", "--token-auth-file names /conf/tokens.csv" },
                { "--oidc-ca-file=/etc/kubernetes/pki/oidc.crt", "oidc.crt, which does not exist" },
                { "'--tls-sni-cert-key=/conf/a.yaml,/conf/b.key:a.example,b.example'",
                  "names /conf/b.key (" },
                { "--service-account-key-file=/conf/old.pub, --service-account-key-file=/conf/a.yaml",
                  "/conf/old.pub" },
                { "--config=" FILE_SET_MOUNT "/a.yaml", "is not among the shared files" },
        };

        tree_put(*state, "/srv/conf/a.yaml", "x");
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *text = problems(*state, cases[i][0], "");

                assert_contains(text, cases[i][1]);
                assert_string_equal(strchr(text, '\n'), "\n");
        }
}

static void test_files_name_other_files(void **state) {
        static const char *const cases[][2] = {
                { ADMISSION "- {name: EventRateLimit, path: limits.yaml}",
                  "required: kube-apiserver: /conf/a.yaml names /conf/limits.yaml" },
                { ADMISSION "- {name: ImagePolicyWebhook, path: unused.yaml}", "optional: " },
                { ADMISSION "- {name: PodSecurity, path: unused.yaml, configuration: {a: b}}", NULL },
                { ADMISSION "- {name: PodSecurity, path: a.yaml}", NULL },
                { "authorizers: [{webhook: {connectionInfo: {kubeConfigFile: /conf/hook/kubeconfig}}}]",
                  "required: kube-apiserver: /conf/hook/kubeconfig names /conf/ca.crt" },
                { "users: [{user: {client-key: /etc/a.key}}]", "/etc/a.key, which is not in any volume" },
                { "users: [{user: {client-key: /etc/a.key}}, {name: other}]", "optional: " },
                { "anonymous: {enabled: true, conditions: [{path: /livez}]}", NULL },
                { "{ not YAML", NULL },
        };

        tree_put(*state, "/srv/conf/hook/kubeconfig",
                 "clusters: [{cluster: {certificate-authority: ../ca.crt}}]");
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                tree_put(*state, "/srv/conf/a.yaml", cases[i][0]);
                problems(*state, "--some-config=/conf/a.yaml, --enable-admission-plugins=EventRateLimit", "");
                if (cases[i][1])
                        assert_contains(said, cases[i][1]);
                else
                        assert_string_equal(said, "");
        }
}

static void test_links_are_resolved_in_the_container(void **state) {
        char path[PATH_MAX];

        tree_put(*state, "/srv/conf/a.yaml", "x");
        tree_put(*state, "/srv/outside.yaml", "x");
        assert_int_equal(symlink("a.yaml", tmp_path(*state, "/srv/conf/near", path)), 0);
        assert_int_equal(symlink("../outside.yaml", tmp_path(*state, "/srv/conf/far", path)), 0);
        assert_int_equal(symlink("loop", tmp_path(*state, "/srv/conf/loop", path)), 0);
        assert_string_equal(problems(*state, "--config=/conf/near", ""), "");
        problems(*state, "--config=/conf/far", "");
        assert_contains(said, "(a link to /outside.yaml), which is not in any volume");
        problems(*state, "--config=/conf/loop", "");
        assert_contains(said, "does not exist");
}

static void test_volumes_that_must_exist(void **state) {
        assert_string_equal(problems(*state, "-v", "{name: x, hostPath: {path: /x, type: FileOrCreate}}"),
                            "");
        problems(*state, "-v", "{name: x, hostPath: {path: /x, type: Directory}}");
        assert_contains(said, "the volume x names /x, which does not exist");
        tree_put(*state, "/x/file", "");
        assert_string_equal(problems(*state, "-v", "{name: x, hostPath: {path: /x, type: Directory}}"), "");
        problems(*state, "-v", "{name: x, hostPath: {path: /x, type: File}}");
        assert_contains(said, "which is a directory");
}

static void test_files_of_the_kubelet_and_registries(void **state) {
        struct name_value argument = { (char *)"image-credential-provider-config", (char *)"/etc/ecr.yaml" };
        struct registry registry = { .ca_file = (char *)"/etc/mirror.crt" };
        struct config c = config;
        CLEANUP(named_files_done) struct named_files list = { .root = *state, .config = &c };

        c.kubelet_extra_args = (struct name_values){ &argument, 1 };
        c.registries = (struct registries){ &registry, 1 };
        c.kubelet_config_text = (char *)"tlsCertFile: /etc/node.crt\n"
                                        "authentication: {x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}}";
        named_files_add_host(&list);
        assert_int_equal(list.n, 3);
        problems_of(&list);
        assert_contains(said, "kubelet: --image-credential-provider-config names /etc/ecr.yaml");
        assert_contains(said, "kubelet: tlsCertFile names /etc/node.crt");
        assert_contains(said, "containerd: the field caFile of a registry names /etc/mirror.crt");
}

static void test_a_set_is_named_after_its_contents(void **state) {
        CLEANUP(file_set_done) struct file_set s = { 0 }, again = { 0 };
        char path[PATH_MAX];
        struct error e;

        tree_put(*state, "/in/b", "2\n");
        tree_put(*state, "/in/a", "1\n");
        tree_put(*state, "/in/.a.swp", "x");
        tree_put(*state, "/in/a~", "x");
        assert_int_equal(file_set_read(tmp_path(*state, "/in", path), &s, &e), 0);
        /* printf '%s' '{"a":"1\n","b":"2\n"}' | sha256sum */
        assert_string_equal(s.dir, "/etc/triarch/generations/files-d31aac0930bc87b1");
        assert_int_equal(file_set_store(*state, &s, &e), 2);
        assert_int_equal(file_set_store(*state, &s, &e), 0);
        snprintf(path, sizeof path, "%s/c", s.dir);
        tree_put(*state, path, "added manually");
        assert_int_equal(file_set_load(*state, s.dir, &again, &e), -ESTALE);
        file_set_done(&again);
        assert_int_equal(file_set_store(*state, &s, &e), 0);
        assert_int_equal(file_set_load(*state, s.dir, &again, &e), 0);
}

static void expect_refusal(void *root, const char *dir, const char *why) {
        CLEANUP(file_set_done) struct file_set s = { 0 };
        char path[PATH_MAX];
        struct error e;

        assert_true(file_set_read(tmp_path(root, dir, path), &s, &e) < 0);
        assert_int_equal(e.status, EXIT_INPUT);
        assert_contains(e.message, why);
}

static void test_unsuitable_directories_are_refused(void **state) {
        CLEANUP(jread_decref) json_t *escaping = json_pack("{s:s}", "../config.yaml", "x");
        CLEANUP(file_set_done) struct file_set s = { 0 };
        static char large[FILE_SET_BYTES / 2 + 1];

        expect_refusal(*state, "/none", "No such file or directory");
        tree_put(*state, "/nested/sub/a", "x");
        expect_refusal(*state, "/nested", "not a regular file");
        tree_put(*state, "/binary/a", "\xff\xfe");
        expect_refusal(*state, "/binary", "is not UTF-8 text");
        memset(large, 'x', sizeof large - 1);
        tree_put(*state, "/large/a", large);
        tree_put(*state, "/large/b", large);
        expect_refusal(*state, "/large", "exceeds the limit of 64 files and 40 KiB");
        assert_int_equal(file_set_from_json(escaping, &s), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_usable_flags_are_not_reported),
                tmp_test(test_unusable_flags_are_reported),
                tmp_test(test_files_name_other_files),
                tmp_test(test_links_are_resolved_in_the_container),
                tmp_test(test_volumes_that_must_exist),
                tmp_test(test_files_of_the_kubelet_and_registries),
                tmp_test(test_a_set_is_named_after_its_contents),
                tmp_test(test_unsuitable_directories_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
