/* `triarch init --root DIR` as a whole: everything is made, a second run changes nothing, a file that is
 * missing is made again and only it, phases do their part, and reset takes it back. */
#include "tests/unit/init_tree.h"
#include "tests/unit/tree_file.h"

static void test_everything_is_made_with_its_mode(void **state) {
        struct tree *t = *state;
        struct listing l;

        umask(077);
        expect_exit(t, INIT(t, NULL), 0);
        umask(022);
        list(t, &l);
        expect_everything(t, &l);
}

static void test_second_run_changes_nothing_and_says_so(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        expect_exit(t, INIT(t, NULL), 0);
        list(t, &before);
        expect_exit(t, INIT(t, NULL), 0);
        expect_output(t, "nothing was changed");
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
        assert_int_equal(before.n, after.n);
}

/* The agent's configuration with a remark, or as an earlier version put it, says the same. */
static void test_other_words_of_the_configuration_stay(void **state) {
        struct tree *t = *state;
        struct listing before, after;
        char path[128];
        FILE *f;

        expect_exit(t, INIT(t, NULL), 0);
        snprintf(path, sizeof path, "%s/etc/triarch/config.yaml", t->dir);
        assert_non_null(f = fopen(path, "a"));
        fputs("# ours\n", f);
        assert_int_equal(fclose(f), 0);
        list(t, &before);
        expect_exit(t, INIT(t, NULL), 0);
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

/* Keys that nothing can make again: all that was signed with them would be worthless. */
static bool is_encryption_key(const char *path) {
        return strstr(path, "/ring/") && ends_with(path, ".key");
}

static bool is_irreplaceable(const char *path) {
        return ends_with(path, "/ca.key") || ends_with(path, "/sa.key") ||
               ends_with(path, "/front-proxy-ca.key") || is_encryption_key(path);
}

/* Only the first run knows what the machine was before. */
static bool is_journal(const char *path) {
        return ends_with(path, "/host/journal.json") || ends_with(path, "/generated-keys");
}

static void test_a_deleted_file_is_made_again_and_only_it(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        expect_exit(t, INIT(t, NULL), 0);
        list(t, &before);
        for (size_t i = 0; i < before.n; i++) {
                const char *path = before.v[i].path;
                char crt[160] = "";

                if (S_ISDIR(before.v[i].st.st_mode) || is_irreplaceable(path) || is_journal(path))
                        continue;
                if (ends_with(path, ".key")) /* a new key needs a new certificate */
                        snprintf(crt, sizeof crt, "%.*s.crt", (int)strlen(path) - 4, path);
                assert_int_equal(unlink(path), 0);
                expect_exit(t, INIT(t, NULL), 0);
                list(t, &after);
                if (!find(&after, path))
                        fail_msg("%s was not made again", path);
                expect_kept(&before, &after, path, crt);
                assert_int_equal(before.n, after.n);
                before = after;
        }
}

/* The disk was full when the kubelet first started. */
static void test_an_empty_kubelet_certificate_is_removed(void **state) {
        static const char crt[] = "/var/lib/kubelet/pki/kubelet.crt";
        struct tree *t = *state;
        char path[128];

        expect_exit(t, INIT(t, NULL), 0);
        snprintf(path, sizeof path, "%s%s", t->dir, crt);
        assert_int_equal(file_write_text(path, 0644, ""), 0);
        expect_exit(t, INIT(t, NULL, "--dry-run"), 0);
        assert_int_equal(access(path, F_OK), 0);
        expect_exit(t, INIT(t, NULL), 0);
        assert_int_equal(access(path, F_OK), -1);
}

static void test_a_deleted_authority_is_an_error_that_changes_nothing(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        expect_exit(t, INIT(t, NULL), 0);
        list(t, &before);
        for (size_t i = 0; i < before.n; i++) {
                const char *path = before.v[i].path;
                char away[160];

                if (!is_irreplaceable(path))
                        continue;
                snprintf(away, sizeof away, "%s.away", t->dir);
                assert_int_equal(rename(path, away), 0);
                /* A CA may be an external one; but of the cluster's own, controller-manager has the key. */
                expect_exit(t, INIT(t, NULL),
                            ends_with(path, "sa.key") || is_encryption_key(path) ? 1
                            : ends_with(path, "/pki/ca.key")                     ? 2
                                                                                 : 0);
                expect_output(t, path + strlen(t->dir) - 0);
                assert_int_equal(rename(away, path), 0);
        }
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

static void test_bad_input_leaves_nothing(void **state) {
        struct tree *t = *state;
        struct listing l;

        expect_exit(t, INIT(t, NULL, "--vip", "172.18.0.300/22"), 3);
        expect_exit(t, INIT(t, NULL, "--kubernetes-version", "v1.20.0"), 3);
        expect_exit(t, INIT(t, NULL, "--skip-phases", "certs/banana"), 3);
        expect_output(t, "certs/banana");
        expect_exit(t, INIT(t, NULL, "--banana"), 3);
        expect_exit(t, INIT(t, NULL, "phases"), 3);
        expect_exit(t, INIT(t, NULL, "phase", "banana"), 3);
        expect_output(t, "preflight, install, host, runtime, images, certs, kubeconfig");
        expect_exit(t, INIT(t, NULL, "phase", "certs", "banana"), 3);
        expect_exit(t, run(t, NULL, cmd_init, "init", (char *)NULL), 3);
        list(t, &l);
        assert_int_equal(l.n, 0);
}

static void test_another_configuration_is_refused(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        expect_exit(t, INIT(t, NULL), 0);
        list(t, &before);
        expect_exit(t, INIT(t, NULL, "--pod-network-cidr", "10.245.0.0/16"), 2);
        expect_output(t, "[ERROR FileAvailable--etc-kubernetes-manifests-kube-controller-manager.yaml]");
        expect_output(t, "already exists and does not match");
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
        assert_int_equal(before.n, after.n);
}

static void test_service_addresses_reach_the_configuration(void **state) {
        struct tree *t = *state;
        CLEANUP(freep) char *text = NULL;
        struct listing l;

        expect_exit(t, INIT(t, NULL, "--service-addresses", "172.18.0.190-172.18.0.193"), 3);
        expect_output(t, "--service-addresses");
        expect_output(t, "172.18.0.192");
        list(t, &l);
        assert_int_equal(l.n, 0);
        expect_exit(t, INIT(t, NULL, "--service-addresses", "172.18.0.240-172.18.0.242, 172.18.0.250"), 0);
        text = tree_get(t->dir, "/etc/triarch/config.yaml");
        assert_contains(text, "serviceAddresses:");
        assert_contains(text, "172.18.0.242");
        assert_contains(text, "172.18.0.250");
}

static void test_phases_one_by_one_make_the_same_files(void **state) {
        static const char *const phases[][2] = {
                { "host", "all" },   { "runtime", NULL },        { "certs", "all" },  { "kubeconfig", "all" },
                { "etcd", "local" }, { "control-plane", "all" }, { "kubelet", NULL }, { "agent", NULL },
        };
        struct tree *t = *state;
        struct listing l;

        for (size_t i = 0; i < ARRAY_SIZE(phases); i++)
                expect_exit(t, INIT(t, NULL, "phase", phases[i][0], phases[i][1]), 0);
        list(t, &l);
        expect_everything(t, &l);
        expect_exit(t, INIT(t, NULL), 0);
        expect_output(t, "nothing was changed");
}

/* As the remedies of many messages say it. */
static void test_a_phase_of_a_made_master_needs_no_options(void **state) {
        struct tree *t = *state;
        struct listing before, after;
        char path[128];

        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", "certs", "triarch", (char *)NULL), 3);
        expect_output(t, "Set --vip ADDR/PREFIX");
        expect_exit(t, INIT(t, NULL), 0);
        list(t, &before);
        snprintf(path, sizeof path, "%s/etc/triarch/pki/enroll.crt", t->dir);
        assert_int_equal(unlink(path), 0);
        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", "certs", "triarch", (char *)NULL), 0);
        list(t, &after);
        assert_non_null(find(&after, path));
        expect_kept(&before, &after, path, NULL);
        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", "certs", (char *)NULL), 3);
        expect_output(t, "all, ca, apiserver, ");
}

/* An agent alone is no master: a phase must not make one of its machine. */
static void test_the_configuration_of_an_agent_alone_is_none_for_a_phase(void **state) {
        static const char alone[] =
                "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                "nodeName: n1\nvip: {address: 172.18.0.192/22, interface: eth0, transport: ip}\n";
        struct tree *t = *state;
        char path[128];

        snprintf(path, sizeof path, "%s/etc/triarch", t->dir);
        assert_int_equal(file_mkdir_p(path, 0755), 0);
        snprintf(path, sizeof path, "%s/etc/triarch/config.yaml", t->dir);
        assert_int_equal(file_write(path, 0644, (gid_t)-1, alone, strlen(alone), 0), 0);
        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", "certs", "apiserver", (char *)NULL), 3);
        expect_output(t, "Set --vip ADDR/PREFIX");
}

static void test_skipped_phases_make_nothing(void **state) {
        struct tree *t = *state;
        struct listing l;
        char path[160];

        expect_exit(t, INIT(t, NULL, "--skip-phases", "certs/apiserver,agent,etcd"), 0);
        list(t, &l);
        snprintf(path, sizeof path, "%s/etc/kubernetes/pki/ca.crt", t->dir);
        assert_non_null(find(&l, path));
        snprintf(path, sizeof path, "%s/etc/kubernetes/pki/apiserver.crt", t->dir);
        assert_null(find(&l, path));
        snprintf(path, sizeof path, "%s/etc/kubernetes/manifests/etcd.yaml", t->dir);
        assert_null(find(&l, path));
        snprintf(path, sizeof path, "%s/etc/triarch/config.yaml", t->dir);
        assert_null(find(&l, path));
}

static void test_phases_are_listed(void **state) {
        struct tree *t = *state;

        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", (char *)NULL), 0);
        expect_output(t, "wait-control-plane");
        expect_output(t, "/apiserver-kubelet-client");
}

static void test_reset_takes_it_back(void **state) {
        struct tree *t = *state;
        struct listing l;
        char path[160];

        expect_exit(t, INIT(t, NULL), 0);
        snprintf(path, sizeof path, "%s/etc/kubernetes/mine", t->dir);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, "x", 1, 0), 0);
        snprintf(path, sizeof path, "%s/var/lib/etcd/member", t->dir);
        assert_int_equal(file_mkdir_p(path, 0700), 0);
        expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), 0);
        list(t, &l);
        for (size_t i = 0; i < l.n; i++)
                if (!S_ISDIR(l.v[i].st.st_mode) && !ends_with(l.v[i].path, "/mine"))
                        fail_msg("%s is still there", l.v[i].path);
        expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), 0);
        expect_output(t, "no files created by triarch were found");
}

/* On a tree nobody is known to have other ones. */
static void test_the_last_snapshots_outlive_a_reset(void **state) {
        struct tree *t = *state;
        char dir[160], path[200];

        expect_exit(t, INIT(t, NULL), 0);
        snprintf(dir, sizeof dir, "%s/var/lib/triarch/snapshots", t->dir);
        assert_int_equal(file_mkdir_p(dir, 0700), 0);
        snprintf(path, sizeof path, "%s/one", dir);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, "x", 1, 0), 0);
        expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), 0);
        expect_output(t, "snapshots were kept in ");
        assert_int_equal(access(path, F_OK), 0);
        snprintf(path, sizeof path, "%s/var/lib/triarch/host", t->dir);
        assert_int_equal(access(path, F_OK), -1);
}

static void test_run_options_may_change(void **state) {
        struct tree *t = *state;
        struct listing before, after;
        char file[PATH_MAX];

        tree_put(t->dir, "/slow.yaml",
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                 "timeouts: {controlPlaneComponentHealthCheck: 20m}\n"
                 "nodeRegistration: {imagePullPolicy: Never, imagePullSerial: false}\n");
        expect_exit(t, INIT(t, NULL, "--ignore-preflight-errors", "Mem"), 0);
        list(t, &before);
        expect_exit(t, INIT(t, NULL, "--ignore-preflight-errors", "NumCPU", "--skip-phases", "addon,runtime"),
                    0);
        expect_output(t, "the phase runtime is skipped only in this run");
        expect_exit(t, INIT(t, NULL, "--config", tmp_path(t->dir, "/slow.yaml", file), "--token-ttl", "1h"),
                    0);
        expect_exit(t, INIT(t, NULL, "--dry-run"), 0);
        assert_int_not_equal(INIT(t, NULL, "--service-addresses", "172.18.0.250"), 0);
        expect_output(t, "use `triarch config apply`");
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TREE_TEST(test_everything_is_made_with_its_mode),
                TREE_TEST(test_run_options_may_change),
                TREE_TEST(test_second_run_changes_nothing_and_says_so),
                TREE_TEST(test_other_words_of_the_configuration_stay),
                TREE_TEST(test_a_deleted_file_is_made_again_and_only_it),
                TREE_TEST(test_a_deleted_authority_is_an_error_that_changes_nothing),
                TREE_TEST(test_an_empty_kubelet_certificate_is_removed),
                TREE_TEST(test_bad_input_leaves_nothing),
                TREE_TEST(test_another_configuration_is_refused),
                TREE_TEST(test_service_addresses_reach_the_configuration),
                TREE_TEST(test_phases_one_by_one_make_the_same_files),
                TREE_TEST(test_a_phase_of_a_made_master_needs_no_options),
                TREE_TEST(test_the_configuration_of_an_agent_alone_is_none_for_a_phase),
                TREE_TEST(test_skipped_phases_make_nothing),
                TREE_TEST(test_phases_are_listed),
                TREE_TEST(test_reset_takes_it_back),
                TREE_TEST(test_the_last_snapshots_outlive_a_reset),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
