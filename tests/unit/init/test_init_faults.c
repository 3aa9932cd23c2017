/* `triarch init --root DIR` that dies at any system call, or finds the disk full there, is completed by the
 * next run; and reset gives the host's own files back. */
#include "tests/unit/init_tree.h"
#include "tests/unit/seed.h"

static size_t count_points(const struct tree *t, bool full) {
        char path[80];
        struct stat st;
        struct fault f = { .full = full };

        snprintf(path, sizeof path, "%s.points", t->dir);
        f.log = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        expect_exit(t, INIT(t, &f), 0);
        assert_int_equal(fstat(f.log, &st), 0);
        close(f.log);
        return (size_t)st.st_size;
}

static void empty(const struct tree *t) {
        nftw(t->dir, tmp_remove_one, 16, FTW_DEPTH | FTW_PHYS);
        assert_int_equal(mkdir(t->dir, 0700), 0);
}

/* Every so many points, and each in turn in the full case. The message of a failure has the point's number.
 */
static size_t points_apart(void) {
        return test_is_full() ? 1 : 41;
}

static void at_many_points(struct tree *t, bool full, int want) {
        size_t points = count_points(t, full), step = points_apart(), start = 1 + test_seed() % step;
        struct listing before, after;

        assert_true(points > 100);
        print_message("%zu points, every %zuth from %zu\n", points, step, start);
        for (size_t i = start; i <= points; i += step) {
                struct fault f = { .countdown = (long)i, .full = full, .log = -1 };

                empty(t);
                t->point = i;
                expect_exit(t, INIT(t, &f), want);
                list(t, &before);
                expect_exit(t, INIT(t, NULL), 0);
                list(t, &after);
                expect_everything(t, &after);
                for (size_t k = 0; full && k < before.n; k++)
                        if (ends_with(before.v[k].path, ".triarch"))
                                fail_msg("point %zu: %s was left by a full disk", i, before.v[k].path);
        }
}

static void test_killed_anywhere_it_is_completed(void **state) {
        at_many_points(*state, false, 128 + SIGKILL);
}

static void test_full_disk_leaves_no_half_files(void **state) {
        at_many_points(*state, true, 1);
}

/* A host with a life of its own, whose files the phases host and runtime change. */
static const struct {
        const char *path, *text;
} owned[] = {
        { "/etc/containerd/config.toml",
          "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".cni]\n  bin_dir = \"/x\"\n" },
        { "/etc/chrony.conf", "pool 2.pool.ntp.org iburst\n" },
        { "/etc/fstab", "/dev/sda1 / ext4 defaults 0 1\nUUID=1-2 none swap sw 0 0\n" },
        { "/config.yaml", "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nvip: { address: "
                          "172.18.0.192/22, interface: "
                          "eth0 }\ntimeSync: { servers: [ 172.18.0.1 ] }\nregistryMirrors: { "
                          "registry.k8s.io: [ \"https://m.lan/k\" ] "
                          "}\nregistries: { m.lan: { username: u, passwordFile: /password } }\n" },
        { "/password", "geheim\n" },
};

static void make_host(const struct tree *t) {
        char path[160], dir[160];

        for (size_t i = 0; i < ARRAY_SIZE(owned); i++) {
                snprintf(path, sizeof path, "%s%s", t->dir, owned[i].path);
                snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
                assert_int_equal(file_mkdir_p(dir, 0755), 0);
                assert_int_equal(file_write(path, 0644, (gid_t)-1, owned[i].text, strlen(owned[i].text), 0),
                                 0);
        }
}

static void expect_host(const struct tree *t, const struct listing *before) {
        struct listing after;

        list(t, &after);
        for (size_t i = 0; i < after.n; i++)
                if (!find(before, after.v[i].path) && !strstr(after.v[i].path, "/var"))
                        fail_msg("point %zu: %s was left", t->point, after.v[i].path);
        for (size_t i = 0; i < ARRAY_SIZE(owned); i++) {
                CLEANUP(freep) char *text = NULL;
                char path[160];
                size_t size;

                snprintf(path, sizeof path, "%s%s", t->dir, owned[i].path);
                assert_int_equal(file_read(path, 4096, &text, &size), 0);
                if (strcmp(text, owned[i].text) != 0)
                        fail_msg("point %zu: %s is now: %s", t->point, owned[i].path, text);
                assert_int_equal(find(&after, path)->st.st_mode, find(before, path)->st.st_mode);
        }
}

/* As init, up to the phases that change the host's own files. */
static int run_host(const struct tree *t, const struct fault *f) {
        char config[80];

        snprintf(config, sizeof config, "%s/config.yaml", t->dir);
        return INIT(
                t, f, "--config", config, "--skip-phases",
                "preflight,certs,kubeconfig,etcd,control-plane,kubelet-start,agent,wait-control-plane,addon,"
                "show-join-command");
}

/* Killed, or out of space, at one point after the other (see above): then a run completes it, or none does,
 * and reset gives every byte back. */
static void host_at_points(struct tree *t, bool full) {
        size_t step = points_apart(), i = 1 + test_seed() % step;
        struct listing before;
        int status = -1;

        print_message("every %zuth point from %zu\n", step, i);
        for (; status != 0; i += step) {
                struct fault f = { .countdown = (long)i, .full = full, .log = -1 };

                assert_true(i < 2000);
                empty(t);
                make_host(t);
                list(t, &before);
                t->point = i;
                status = run_host(t, &f);
                if (status != 0)
                        expect_exit(t, status, full ? 1 : 128 + SIGKILL);
                if (i % 2)
                        expect_exit(t, run_host(t, NULL), 0);
                expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), 0);
                expect_host(t, &before);
        }
        assert_true(i > 100);
}

static void test_killed_anywhere_the_host_comes_back(void **state) {
        host_at_points(*state, false);
}

static void test_full_disk_anywhere_the_host_comes_back(void **state) {
        host_at_points(*state, true);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TREE_TEST(test_killed_anywhere_it_is_completed),
                TREE_TEST(test_full_disk_leaves_no_half_files),
                TREE_TEST(test_killed_anywhere_the_host_comes_back),
                TREE_TEST(test_full_disk_anywhere_the_host_comes_back),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
