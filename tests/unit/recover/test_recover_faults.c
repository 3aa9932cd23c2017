/* `triarch recover --root`, killed or without room at each of its writes, and repeated. */
#include "agent/cli/command.h"
#include "agent/lifecycle/recover/database_priv.h"
#include "agent/lifecycle/recover/job.h"
#include "agent/state/members/lost.h"
#include "agent/state/render/static_pod.h"
#include "tests/unit/faults.h"
#include "tests/unit/seed.h"
#include "tests/unit/tmpdir.h"
#include <glob.h>
#include <sys/wait.h>

enum { KILLED = -1, OLD_REVISION = 7 };

static int run(command_fn command, const char **words, struct fault f) {
        int status, n = 0;
        pid_t pid;

        while (words[n])
                n++;
        fflush(NULL);
        if ((pid = fork()) == 0) {
                if (!freopen("/dev/null", "w", stdout) || (f.full && !freopen("/dev/null", "w", stderr)))
                        _exit(127);
                fault = f;
                _exit(command(n, (char **)(uintptr_t)words));
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        return WIFEXITED(status) ? WEXITSTATUS(status) : KILLED;
}

static int recover(const char *root, const char *lost, long point, bool full) {
        return run(cmd_recover, (const char *[]){ "recover", "--root", root, "--lost", lost, NULL },
                   (struct fault){ point, full, -1 });
}

static void write_old_data(void *root) {
        static const uint8_t revision[REVISION_SIZE] = { [7] = OLD_REVISION, [8] = '_' };
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;
        CLEANUP(closep) int fd = -1;
        char path[PATH_MAX];

        assert_int_equal(file_mkdir_p(tmp_path(root, KUBE_ETCD_DIR "/member/snap", path), 0700), 0);
        fd = creat(tmp_path(root, KUBE_ETCD_DIR "/member/snap/db", path), 0600);
        assert_int_equal(bolt_out_new(fd, &o), 0);
        bolt_out_put(o, (struct span){ revision, sizeof revision }, span_of("\x0a\x02/k\x2a\x01v"));
        bolt_out_bucket(o, span_of("key"));
        bolt_out_put(o, span_of("2"), span_of("{\"name\":\"b\",\"peerURLs\":[\"https://10.0.0.2:2380\"]}"));
        bolt_out_put(o, span_of("3"), span_of("{\"name\":\"c\",\"peerURLs\":[\"https://10.0.0.3:2380\"]}"));
        bolt_out_bucket(o, span_of("members"));
        assert_int_equal(bolt_out_end(o), 0);
}

static void make_master(void *root) {
        const char *words[] = { "init",
                                "--root",
                                root,
                                "--vip=10.0.0.9/24",
                                "--interface=eth0",
                                "--node-name=a",
                                "--apiserver-advertise-address=10.0.0.1",
                                "--skip-phases=preflight,host,runtime",
                                NULL };
        char path[PATH_MAX];

        assert_int_equal(run(cmd_init, words, fault), 0);
        assert_int_equal(file_mkdir_p(tmp_path(root, TRIARCH_TOKEN_DIR "/old", path), 0700), 0);
        write_old_data(root);
}

static size_t count(void *root, const char *pattern, char ret_first[PATH_MAX]) {
        CLEANUP(globfree) glob_t g = { 0 };

        if (glob(tmp_path(root, pattern, ret_first), 0, NULL, &g) == 0)
                snprintf(ret_first, PATH_MAX, "%s", g.gl_pathv[0]);
        return g.gl_pathc;
}

static int has_other_value(void *userdata, const struct database_key *key) {
        (void)userdata;
        return !span_is(key->value, "v");
}

/* Of the only database of that name, which has the key. */
static uint64_t revision_of(void *root, const char *pattern) {
        CLEANUP(database_done) struct database d = { 0 };
        CLEANUP(closep) int fd = -1;
        char path[PATH_MAX];

        assert_int_equal(count(root, pattern, path), 1);
        fd = file_open(path);
        assert_int_equal(database_read(fd, &d), 0);
        assert_true(d.n_keys == 1 && database_each(&d, has_other_value, NULL) == 0);
        return d.revision;
}

static void assert_recovered(void *root) {
        struct vrrp_list list;
        char path[PATH_MAX];
        struct error e;
        struct lost g;

        assert_int_equal(revision_of(root, KUBE_ETCD_DIR "/member.*/snap/db"), OLD_REVISION);
        assert_true(revision_of(root, KUBE_ETCD_DIR "/member/snap/db") > 1000000000);
        assert_int_equal(count(root, KUBE_ETCD_DIR "/member/*/*", path), 3);
        assert_int_equal(count(root, KUBE_MANIFESTS_DIR "/*", path), 4);
        assert_int_equal(count(root, TRIARCH_TOKEN_DIR, path) + count(root, RECOVER_DIR "/*", path), 0);
        assert_true(lost_load(root, &g, &e) == 0 && g.n == 2);
        assert_true(members_load(tmp_path(root, TRIARCH_MEMBERS_FILE, path), &list, &e) == 0 && list.n == 1 &&
                    list.gen == g.since);
}

/* False: the run has fewer points. After the last write it is done, and b and c are no masters any more. */
static bool fail_at(long point, bool full) {
        void *root = NULL;
        int status;

        assert_int_equal(tmp_setup(&root), 0);
        make_master(root);
        if ((status = recover(root, "b,c", point, full)) != 0) {
                assert_int_equal(status, full ? EXIT_FAILED : KILLED);
                assert_int_not_equal(recover(root, "b,c", 0, false), EXIT_FAILED);
        }
        assert_recovered(root);
        tmp_teardown(&root);
        return status != 0;
}

static void fail_everywhere(bool full, long stride) {
        long point = 1;

        while (fail_at(point, full))
                point += test_is_full() ? 1 : stride;
        /* The order of the final cleanup matters, and a stride could skip it. */
        for (long last = point - stride - 4; !full && last < point; last++)
                (void)fail_at(last, full);
        print_message("%ld points\n", point);
        assert_true(point > 50);
}

static void test_killed(void **state) {
        (void)state;
        fail_everywhere(false, 7);
}

static void test_disk_full(void **state) {
        (void)state;
        fail_everywhere(true, 23);
}

static void test_each_lost_master_is_named(void **state) {
        char path[PATH_MAX];

        make_master(*state);
        assert_int_equal(recover(*state, "b", 1, false), EXIT_PREFLIGHT); /* a write would kill it */
        assert_int_equal(recover(*state, "b,b", 1, false), EXIT_PREFLIGHT);
        assert_int_equal(recover(*state, "b,c,d", 1, false), EXIT_INPUT);
        close(creat(tmp_path(*state, TRIARCH_RETIRED_FILE, path), 0600));
        assert_int_equal(recover(*state, "b,c", 1, false), EXIT_FAILED);
        unlink(path);
        assert_int_equal(recover(*state, "10.0.0.3,b", 0, false), EXIT_DONE);
        assert_recovered(*state);
}

static void test_hidden_manifests_come_back(void **state) {
        static const char *const pods[] = { "etcd", "kube-apiserver", "kube-scheduler" };
        char shown[PATH_MAX], hidden[PATH_MAX];
        struct static_pod pod;
        struct error e;

        make_master(*state);
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++) {
                snprintf(shown, sizeof shown, "%s" KUBE_MANIFESTS_DIR "/%s.yaml", (char *)*state, pods[i]);
                snprintf(hidden, sizeof hidden, "%s" STATIC_POD_HIDDEN_FORMAT, (char *)*state, pods[i]);
                assert_int_equal(rename(shown, hidden), 0);
                assert_int_equal(static_pod_load(*state, pods[i], &pod, &e), 0);
                static_pod_done(&pod);
        }
        tmp_path(*state, KUBE_MANIFESTS_DIR "/.kube-controller-manager.yaml.restarting", hidden);
        assert_int_equal(file_write(hidden, 0600, (gid_t)-1, "outdated", 8, 0), 0);
        assert_int_equal(recover(*state, "b,c", 0, false), EXIT_DONE);
        assert_recovered(*state);
        assert_int_equal(count(*state, KUBE_MANIFESTS_DIR "/.*.restarting", hidden), 0);
        assert_int_equal(static_pod_load(*state, "kube-controller-manager", &pod, &e), 0);
        static_pod_done(&pod);
}

static void test_data_directory_may_be_a_link(void **state) {
        char link[PATH_MAX], disk[PATH_MAX];

        make_master(*state);
        assert_int_equal(rename(tmp_path(*state, KUBE_ETCD_DIR, link), tmp_path(*state, "/disk", disk)), 0);
        assert_int_equal(symlink("../../disk", link), 0);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "/disk/lost+found", disk), 0700), 0);
        assert_int_equal(recover(*state, "b,c", 0, false), EXIT_DONE);
        assert_recovered(*state);
        assert_int_equal(count(*state, "/disk/*", disk), 3);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_killed),
                cmocka_unit_test(test_disk_full),
                tmp_test(test_each_lost_master_is_named),
                tmp_test(test_hidden_manifests_come_back),
                tmp_test(test_data_directory_may_be_a_link),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
