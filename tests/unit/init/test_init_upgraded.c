/* A master that `kubeadm upgrade` moved on, while its configuration is still that of init: a second init and
 * its phases put nothing back, what is missing is made for the version that runs, and joiners are sent that
 * one. */
#include "agent/base/util/file.h"
#include "agent/setup/enroll/server.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"

#define MANIFESTS "/etc/kubernetes/manifests/"

static const char *const pods[] = { "etcd.yaml", "kube-apiserver.yaml", "kube-controller-manager.yaml",
                                    "kube-scheduler.yaml" };

static char *read_text(void *state, const char *dir, const char *name) {
        char path[PATH_MAX], file[256], *text = NULL;
        size_t size;

        snprintf(file, sizeof file, "%s" MANIFESTS "%s", dir, name);
        if (file_read(tmp_path(state, file, path), 1 << 20, &text, &size) < 0)
                fail_msg("there is no %s", file);
        return text;
}

static void copy(void *state, const char *name) {
        char path[PATH_MAX], file[256], *text = read_text(state, "/new", name);

        snprintf(file, sizeof file, "/old" MANIFESTS "%s", name);
        assert_int_equal(file_write(tmp_path(state, file, path), 0600, (gid_t)-1, text, strlen(text), 0), 0);
        free(text);
}

/* `triarch init WORD...` below the tree, for that version. */
static void init(void *state, const char *tree, const char *version, const char *const *more, char *out,
                 size_t size) {
        const char *words[24] = { "triarch", "init" };
        char root[PATH_MAX];
        size_t n = 2;

        while (more && *more)
                words[n++] = *more++;
        for (const char *const *s =
                     (const char *const[]){ "--root", tmp_path(state, tree, root), "--kubernetes-version",
                                            version, "--vip", "172.18.0.192/22", "--interface", "eth0",
                                            "--node-name", "host1", "--apiserver-advertise-address",
                                            "172.18.0.154", "--skip-token-print", NULL };
             *s; s++)
                words[n++] = *s;
        if (program_run(words, out, size) != 0)
                fail_msg("%s", out);
}

static void expect_new(void *state) {
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++) {
                char *have = read_text(state, "/old", pods[i]), *want = read_text(state, "/new", pods[i]);

                assert_string_equal(have, want);
                free(have);
                free(want);
        }
}

static void expect_sent(void *state) {
        char path[PATH_MAX], root[PATH_MAX], *text = NULL;
        CLEANUP(config_freep) struct config *c = NULL;
        struct enroll_host host;
        struct enroll_ops ops;
        struct error e = { 0 };

        assert_int_equal(config_load(tmp_path(state, "/old/etc/triarch/config.yaml", path), NULL, &c, &e), 0);
        assert_string_equal(c->kubernetes_version, "v1.35.1");
        free(c->advertise_address);
        c->advertise_address = NULL; /* its API server is not asked */
        assert_int_equal(enroll_host_init(&host, tmp_path(state, "/old", root), c, &ops, &e), 0);
        for (int role = ENROLL_MASTER; role <= ENROLL_WORKER; role++) {
                assert_int_equal(ops.config(ops.userdata, (enum enroll_role)role, &text, &e), 0);
                assert_non_null(strstr(text, "\nkubernetesVersion: v1.36.2\n"));
                free(text);
                text = NULL;
        }
}

static void test_nothing_is_put_back(void **state) {
        static const char *const phase[] = { "phase", "control-plane", "all", NULL };
        static char out[1 << 20];
        char path[PATH_MAX], file[PATH_MAX];
        const char *const plain[] = { "--config", tmp_path(*state, "/plain.yaml", file), NULL };

        for (size_t i = 0; i < 2; i++)
                assert_int_equal(mkdir(tmp_path(*state, i ? "/new" : "/old", path), 0755), 0);
        /* Without encryption, because the two trees would have different keys. */
        tree_put(*state, "/plain.yaml",
                 "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nkeys: {encryption: {active: "
                 "identity}}\n");
        init(*state, "/old", "v1.35.1", plain, out, sizeof out);
        init(*state, "/new", "v1.36.2", plain, out, sizeof out);
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++)
                copy(*state, pods[i]);
        init(*state, "/old", "v1.35.1", NULL, out, sizeof out);
        assert_non_null(strstr(out, "now runs Kubernetes v1.36.2, not v1.35.1"));
        expect_new(*state);

        /* Moved away to have it made again; the others know the version. */
        assert_int_equal(unlink(tmp_path(*state, "/old" MANIFESTS "kube-apiserver.yaml", path)), 0);
        init(*state, "/old", "v1.35.1", phase, out, sizeof out);
        expect_new(*state);
        expect_sent(*state);
}

static void test_an_earlier_default_version_is_kept(void **state) {
        static char out[1 << 20];
        char root[PATH_MAX];
        const char *const words[] = { "triarch",
                                      "init",
                                      "--root",
                                      tmp_path(*state, "", root),
                                      "--vip=172.18.0.192/22",
                                      "--interface=eth0",
                                      "--node-name=host1",
                                      "--apiserver-advertise-address=172.18.0.154",
                                      "--ignore-preflight-errors=all",
                                      NULL };
        CLEANUP(freep) char *manifest = NULL;

        init(*state, "", "v1.36.2", NULL, out, sizeof out);
        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
        manifest = read_text(*state, "", "kube-apiserver.yaml");
        assert_non_null(strstr(manifest, ":v1.36.2"));
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_an_earlier_default_version_is_kept),
                                            tmp_test(test_nothing_is_put_back) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
