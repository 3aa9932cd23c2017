/* What `init` and `config validate` do with files.directory and with the files that flags name. */
#include "agent/state/render/file_set.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"

#define MANIFEST(name) "/root" KUBE_MANIFESTS_DIR "/" name ".yaml"
#define SECRET         "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMzQ="
#define SHARED_KEYS    "{name: encryption-provider-config, value: " FILE_SET_MOUNT "/keys.yaml}"

static char out[1 << 18];

/* `api_server` is the value of apiServer in flow style. */
static void configure(void *dir, bool files, const char *api_server) {
        char text[2 * PATH_MAX], field[PATH_MAX] = "";

        if (files)
                snprintf(field, sizeof field, "files: {directory: %s/in}\n", (char *)dir);
        snprintf(text, sizeof text,
                 "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\n"
                 "vip: {address: 192.0.2.100/24, interface: eth0}\n%s---\n"
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                 "localAPIEndpoint: {advertiseAddress: 192.0.2.11}\n---\n"
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\napiServer: %s\n",
                 field, api_server);
        tree_put(dir, "/cluster.yaml", text);
        tree_put(dir, "/in/keys.yaml", "kind: EncryptionConfiguration\nkey: " SECRET "\n");
        tree_put(dir, "/root/etc/hostname", "n1\n");
}

/* `option` may be NULL. */
static int init(void *dir, const char *option) {
        char root[PATH_MAX], file[PATH_MAX];
        const char *words[] = { "triarch",  "init",
                                "--root",   tmp_path(dir, "/root", root),
                                "--config", tmp_path(dir, "/cluster.yaml", file),
                                option,     NULL };

        return program_run(words, out, sizeof out);
}

static int validate(void *dir) {
        char file[PATH_MAX];
        const char *words[] = { "triarch", "config", "validate", tmp_path(dir, "/cluster.yaml", file), NULL };

        return program_run(words, out, sizeof out);
}

static void test_init_stores_and_mounts(void **state) {
        CLEANUP(freep) char *api = NULL, *scheduler = NULL, *config = NULL;
        CLEANUP(file_set_done) struct file_set set = { 0 };
        char path[PATH_MAX], file[PATH_MAX];
        struct error e;
        struct stat st;

        configure(*state, true, "{extraArgs: [" SHARED_KEYS "]}");
        assert_int_equal(file_set_read(tmp_path(*state, "/in", path), &set, &e), 0);
        assert_int_equal(init(*state, "--dry-run"), 0);
        assert_contains(out, "would have stored 1 shared file in");
        assert_null(strstr(out, SECRET));
        assert_int_equal(init(*state, NULL), 0);
        assert_null(strstr(out, "FileRequired"));
        snprintf(file, sizeof file, "/root%s/keys.yaml", set.dir);
        assert_int_equal(stat(tmp_path(*state, file, path), &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        api = tree_get(*state, MANIFEST("kube-apiserver"));
        assert_contains(api,
                        "mountPath: " FILE_SET_MOUNT "\n      name: triarch-files\n      readOnly: true");
        assert_contains(api, set.dir);
        scheduler = tree_get(*state, MANIFEST("kube-scheduler"));
        assert_null(strstr(scheduler, "triarch-files"));
        config = tree_get(*state, "/root" TRIARCH_CONFIG_FILE);
        assert_contains(config, set.dir);
        assert_int_equal(init(*state, NULL), 0);
        assert_contains(out, "nothing was changed");
}

static void test_a_missing_shared_file_is_an_error(void **state) {
        char path[PATH_MAX];

        configure(*state, true, "{extraArgs: [{name: audit-policy-file, value: " FILE_SET_MOUNT "/a.yaml}]}");
        assert_int_equal(validate(*state), EXIT_INPUT);
        assert_contains(out, FILE_SET_MOUNT "/a.yaml, which is not among the shared files");
        assert_int_equal(init(*state, NULL), EXIT_PREFLIGHT);
        assert_contains(out, "[ERROR FileRequired--etc-triarch-files-a.yaml]");
        assert_int_equal(access(tmp_path(*state, "/root" KUBE_DIR, path), F_OK), -1);
        tree_put(*state, "/in/a.yaml", "kind: Policy\n");
        assert_int_equal(validate(*state), 0);
        assert_null(strstr(out, "a.yaml"));
}

static void test_a_shared_file_cannot_lock_out_the_probes(void **state) {
        configure(*state, true,
                  "{extraArgs: [{name: authentication-config, value: " FILE_SET_MOUNT "/a.yaml}]}");
        tree_put(*state, "/in/a.yaml", "kind: AuthenticationConfiguration\nanonymous: {enabled: false}\n");
        assert_int_equal(validate(*state), EXIT_INPUT);
        assert_contains(out, "anonymous.enabled is false");
}

static void test_files_on_the_host_are_named(void **state) {
        configure(*state, false,
                  "{extraArgs: [{name: audit-policy-file, value: /srv/triarch-test/policy.yaml},"
                  " {name: encryption-provider-config, value: /keys/keys.yaml}], extraVolumes: [{name: k,"
                  " hostPath: /srv/triarch-keys, mountPath: /keys, pathType: DirectoryOrCreate}]}");
        tree_put(*state, "/root/srv/triarch-test/policy.yaml", "kind: Policy\n");
        for (unsigned i = 0; i < 2; i++) {
                assert_int_equal(i ? init(*state, NULL) : validate(*state), 0);
                assert_contains(out, "/srv/triarch-test/policy.yaml, which is not in any volume");
                assert_contains(out, "(/srv/triarch-keys/keys.yaml on the host), which does not exist");
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_init_stores_and_mounts),
                tmp_test(test_a_missing_shared_file_is_an_error),
                tmp_test(test_a_shared_file_cannot_lock_out_the_probes),
                tmp_test(test_files_on_the_host_are_named),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
