/* What `triarch reset --root` deletes and what it keeps. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/remove/reset_plan.h"
#include "agent/setup/init/provided.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/retired.h"
#include "tests/unit/init_tree.h"
#include "tests/unit/tree_file.h"
#include <glob.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mount.h>

#define DB  "/member/snap/db"
#define WAL "/0000000000000000-0000000000000000.wal"
#define CLUSTER                                                                                              \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nencryptionAlgorithm: ECDSA-P256\n"
#define PATHS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static void init(struct tree *t, const char *config) {
        char path[PATH_MAX];

        tree_put(t->dir, "/input.yaml", config);
        expect_exit(t,
                    INIT(t, NULL, "--skip-phases=preflight,host,runtime", "--config",
                         tmp_path(t->dir, "/input.yaml", path)),
                    0);
}

static void reset(struct tree *t) {
        expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), 0);
}

static void put_all(struct tree *t, const char *const *paths) {
        for (; *paths; paths++)
                tree_put(t->dir, *paths, "x");
}

static void expect_all(const struct tree *t, bool exist, const char *const *paths) {
        for (; *paths; paths++)
                if (root_has(t->dir, *paths) != exist)
                        fail_msg("%s was %s", *paths, exist ? "deleted" : "kept");
}

static void link_to(struct tree *t, const char *target, const char *link) {
        char path[PATH_MAX];

        assert_int_equal(file_mkdir_p(dirname(tmp_path(t->dir, link, path)), 0755), 0);
        assert_int_equal(symlink(target, tmp_path(t->dir, link, path)), 0);
}

static void move(struct tree *t, const char *from, const char *to) {
        char a[PATH_MAX], b[PATH_MAX];

        assert_int_equal(rename(tmp_path(t->dir, from, a), tmp_path(t->dir, to, b)), 0);
}

static void test_external_etcd_is_kept(void **state) {
        const char *const *files =
                PATHS("/var/lib/etcd/member/snap/db", "/etc/kubernetes/pki/etcd/ca.key",
                      "/etc/kubernetes/pki/etcd/server.key", "/etc/kubernetes/pki/apiserver-etcd-client.key");
        struct tree *t = *state;

        put_all(t, files);
        for (int variant = 0; variant < 4; variant++) {
                bool damaged = variant % 2, static_pod = variant >= 2;

                init(t, CLUSTER "etcd: {external: {endpoints: ['http://172.18.0.154:2379']}}\n");
                if (damaged)
                        tree_put(t->dir, TRIARCH_CONFIG_FILE, "[");
                if (static_pod)
                        tree_put(t->dir, KUBE_ETCD_MANIFEST, "spec: {containers: [{command: [etcd]}]}");
                reset(t);
                expect_output(t, "kept /var/lib/etcd/member");
                reset(t);
                expect_all(t, true, files);
                expect_all(t, static_pod, PATHS(KUBE_ETCD_MANIFEST));
                expect_all(t, false, PATHS(KUBE_CA_CRT, TRIARCH_CONFIG_FILE));
        }
}

static void test_data_that_made_init_refuse_is_kept(void **state) {
        struct tree *t = *state;

        tree_put(t->dir, KUBE_ETCD_DIR DB, "x");
        tree_put(t->dir, KUBE_PKI_DIR "/ca.key", "x");
        reset(t);
        expect_output(t, "Nothing to reset");
        expect_output(t, "kept /var/lib/etcd/member");
        tree_put(t->dir, TRIARCH_CONFIG_FILE, CLUSTER);
        reset(t);
        expect_all(t, true, PATHS(KUBE_ETCD_DIR DB, KUBE_PKI_DIR "/ca.key"));
}

static void test_control_plane_of_kubeadm_is_kept(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        init(t, CLUSTER);
        tree_put(t->dir, KUBE_ETCD_DIR DB, "x");
        move(t, TRIARCH_CONFIG_DIR, "/unused");
        move(t, TRIARCH_STATE_DIR, "/unused/state");
        list(t, &before);
        reset(t);
        expect_output(t, "kubeadm reset");
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

static void test_only_own_files_are_deleted_behind_links(void **state) {
        const char *const *others = PATHS("/disk/lost+found/1", "/disk/backup.db", "/disk/member.bak/snap/db",
                                          "/state/notes", "/log/notes");
        const char *const *own = PATHS("/disk" DB, "/disk/member.before-20260101T000000Z/snap/db",
                                       "/state/tokens/a", "/log" WAL);
        struct tree *t = *state;

        put_all(t, others);
        link_to(t, "../../disk", KUBE_ETCD_DIR);
        link_to(t, "../../state", TRIARCH_STATE_DIR);
        init(t, CLUSTER);
        put_all(t, own);
        link_to(t, "../../log", "/disk/member/wal");
        reset(t);
        expect_output(t, "deleted the etcd data in /var/lib/etcd");
        expect_output(t, "and 1 more in that directory");
        expect_all(t, true, others);
        expect_all(t, true, PATHS(KUBE_ETCD_DIR, TRIARCH_STATE_DIR));
        expect_all(t, false, own);
}

static void test_link_out_of_the_root_is_not_followed(void **state) {
        struct tree *t = *state;
        char root[PATH_MAX];
        struct reset r = { .root = tmp_path(t->dir, "/root", root), .etcd_dir = "/etcd", .own_data = true };

        tree_put(t->dir, "/root2" DB, "x");
        link_to(t, "../root2", "/root/etcd");
        assert_int_equal(reset_etcd_data(&r, NULL), 0);
        assert_int_equal(r.warnings, 1);
        assert_true(root_has(t->dir, "/root2" DB));
}

static void test_data_of_the_operators_running_etcd_is_kept(void **state) {
        struct tree *t = *state;
        struct reset r = { .root = t->dir, .etcd_dir = "/etcd", .own_data = true };
        CLEANUP(closep) int db = -1;
        char path[PATH_MAX];

        tree_put(t->dir, "/etcd" DB, "x");
        db = file_open(tmp_path(t->dir, "/etcd" DB, path));
        assert_int_equal(flock(db, LOCK_EX), 0);
        assert_int_equal(reset_etcd_data(&r, NULL), 0);
        assert_true(root_has(t->dir, "/etcd" DB));
        closep(&db);
        assert_int_equal(reset_etcd_data(&r, NULL), 0);
        assert_false(root_has(t->dir, "/etcd" DB));
}

static void test_mounted_snapshots_are_kept(void **state) {
        struct tree *t = *state;
        struct reset r = { .root = t->dir, .cert_dir = KUBE_PKI_DIR, .journal.left = true };
        char path[PATH_MAX];

        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
                skip();
        tree_put(t->dir, TRIARCH_SNAPSHOT_DIR "/shared", "x");
        tmp_path(t->dir, TRIARCH_SNAPSHOT_DIR, path);
        assert_int_equal(mount(path, path, NULL, MS_BIND, NULL), 0);
        assert_int_equal(reset_files(&r, NULL), 0);
        assert_int_equal(umount(path), 0);
        assert_int_equal(r.warnings, 1);
        assert_true(root_has(t->dir, TRIARCH_SNAPSHOT_DIR "/shared"));
}

static void test_etcd_disk_is_emptied(void **state) {
        const char *const *others = PATHS(KUBE_ETCD_DIR "/lost+found/1", KUBE_ETCD_DIR "/backup.db");
        struct tree *t = *state;
        char path[PATH_MAX];

        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
                skip();
        init(t, CLUSTER);
        assert_int_equal(mount("tmpfs", tmp_path(t->dir, KUBE_ETCD_DIR, path), "tmpfs", 0, NULL), 0);
        put_all(t, others);
        put_all(t, PATHS(KUBE_ETCD_DIR DB, KUBE_ETCD_DIR "/member/wal" WAL));
        reset(t);
        expect_output(t, "This machine has been reset.");
        expect_all(t, true, others);
        expect_all(t, false, PATHS(KUBE_ETCD_DIR "/member"));
        assert_int_equal(umount(path), 0);
}

/* Leaves a machine with only a CA and a service account key, and lists them. */
static void provide_ca(struct tree *t, struct listing *ret) {
        char path[PATH_MAX];

        init(t, CLUSTER);
        move(t, KUBE_PKI_DIR, "/own");
        reset(t);
        assert_int_equal(file_mkdir_p(tmp_path(t->dir, KUBE_PKI_DIR, path), 0755), 0);
        move(t, "/own/ca.crt", KUBE_CA_CRT);
        move(t, "/own/ca.key", KUBE_PKI_DIR "/ca.key");
        move(t, "/own/sa.pub", KUBE_PKI_DIR "/sa.pub");
        move(t, "/own/sa.key", KUBE_PKI_DIR "/sa.key");
        assert_int_equal(unlink(tmp_path(t->dir, "/input.yaml", path)), 0);
        list(t, ret);
}

static void test_provided_ca_is_kept_for_the_next_init(void **state) {
        struct tree *t = *state;
        struct listing before, after;

        provide_ca(t, &before);
        expect_exit(t, run(t, NULL, cmd_init, "init", "phase", "host", "sysctls", FLAGS, (char *)NULL), 0);
        reset(t);
        move(t, KUBE_PKI_DIR "/ca.key", "/right.key");
        tree_put(t->dir, KUBE_PKI_DIR "/ca.key", "wrong");
        assert_int_not_equal(INIT(t, NULL, "--skip-phases=preflight,host,runtime"), 0);
        move(t, "/right.key", KUBE_PKI_DIR "/ca.key");
        for (int i = 0; i < 2; i++) {
                init(t, CLUSTER);
                reset(t);
                expect_output(t, "that you provided were kept");
                expect_all(t, false,
                           PATHS(KUBE_PKI_DIR "/apiserver.key", KUBE_PKI_DIR "/etcd", KUBE_ADMIN_CONF));
                reset(t);
                expect_output(t, "Nothing to reset");
        }
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

/* Each reset gets further than the one before. */
static void test_killed_reset_keeps_only_the_provided_ca(void **state) {
        struct tree *t = *state;
        struct fault f = { .log = -1 };
        struct listing before, after;

        provide_ca(t, &before);
        init(t, CLUSTER);
        do
                f.countdown++;
        while (run(t, &f, cmd_reset, "reset", "--force", (char *)NULL) == 128 + SIGKILL);
        expect_all(t, false,
                   PATHS(KUBE_PKI_DIR "/front-proxy-ca.crt", KUBE_PKI_DIR "/etcd", GENERATED_KEYS_FILE));
        list(t, &after);
        expect_kept(&before, &after, NULL, NULL);
}

static void test_leaving_master_keeps_no_ca_key(void **state) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct tree *t = *state;
        struct listing unused;

        provide_ca(t, &unused);
        init(t, CLUSTER);
        assert_int_equal(reset_load(t->dir, NULL, &r, NULL), 0);
        r.journal.left = true;
        assert_int_equal(reset_files(&r, NULL), 0);
        assert_false(root_has(t->dir, KUBE_PKI_DIR));
}

static void test_external_ca_need_not_sign_again(void **state) {
        struct tree *t = *state;

        init(t, CLUSTER);
        move(t, KUBE_PKI_DIR "/ca.key", "/offline.key");
        move(t, GENERATED_KEYS_FILE, "/unused"); /* as an older release leaves the machine */
        for (int i = 0; i < 2; i++) {
                reset(t);
                expect_output(t, "your external CA");
                expect_all(t, false, PATHS(KUBE_PKI_DIR "/sa.key", KUBE_PKI_DIR "/etcd"));
                reset(t);
                init(t, CLUSTER);
                assert_false(root_has(t->dir, KUBE_PKI_DIR "/ca.key"));
        }
}

static void test_manifests_replace_a_damaged_configuration(void **state) {
        struct tree *t = *state;

        init(t, CLUSTER "certificatesDir: /srv/pki\netcd: {local: {dataDir: /srv/etcd}}\n");
        put_all(t, PATHS("/srv/etcd" DB, KUBE_ETCD_DIR DB, TRIARCH_CONFIG_FILE));
        move(t, KUBE_ETCD_MANIFEST, KUBE_MANIFESTS_DIR "/.etcd.yaml.restarting");
        reset(t);
        expect_all(t, false, PATHS("/srv/etcd", "/srv/pki", KUBE_DIR));
        assert_true(root_has(t->dir, KUBE_ETCD_DIR DB));
}

static void test_interrupted_reset_finds_patched_directories(void **state) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct tree *t = *state;

        init(t, CLUSTER);
        tree_put(t->dir, KUBE_ETCD_MANIFEST,
                 "spec:\n"
                 "  containers:\n"
                 "  - command: [etcd, --data-dir=/in/data, --wal-dir=/in/wal]\n"
                 "    volumeMounts: [{name: disk, mountPath: /in}]\n"
                 "  volumes: [{name: disk, hostPath: {path: /ssd}}]\n");
        put_all(t, PATHS("/ssd/data" DB, "/ssd/wal" WAL));
        assert_int_equal(reset_load(t->dir, NULL, &r, NULL), 0);
        assert_int_equal(reset_etcd_off(&r, NULL, NULL), 0);
        reset(t);
        expect_all(t, false, PATHS("/ssd/data" DB, "/ssd/wal" WAL, KUBE_DIR));
}

static void test_kubelet_state_is_deleted_but_not_volumes(void **state) {
        const char *const *own =
                PATHS("/srv/kubelet/cpu_manager_state", "/var/lib/kubelet/memory_manager_state",
                      "/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint",
                      "/var/lib/kubelet/pki/kubelet.key");
        const char *const *others = PATHS("/srv/kubelet/pods/a/volumes/data", "/var/lib/kubelet/config.json");
        struct tree *t = *state;

        init(t, CLUSTER "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                        "nodeRegistration: {kubeletExtraArgs: [{name: root-dir, value: /srv/kubelet}]}\n");
        put_all(t, own);
        put_all(t, others);
        reset(t);
        expect_output(t, "kube-proxy's rules");
        expect_all(t, false, own);
        expect_all(t, true, others);
}

static size_t count(struct tree *t, const char *pattern) {
        char path[PATH_MAX];
        glob_t g = { 0 };
        const size_t n = glob(tmp_path(t->dir, pattern, path), 0, NULL, &g) == 0 ? g.gl_pathc : 0;

        globfree(&g);
        return n;
}

#define KEPT TRIARCH_SNAPSHOT_DIR "/reset-*"

static void test_root_ca_of_unknown_origin_is_moved_aside(void **state) {
        struct tree *t = *state;

        init(t, CLUSTER);
        move(t, GENERATED_KEYS_FILE, "/unused"); /* as on an adopted master */
        for (int i = 0; i < 2; i++) {
                reset(t);
                assert_false(root_has(t->dir, KUBE_PKI_DIR));
                assert_int_equal(count(t, KEPT KUBE_PKI_DIR "/ca.key"), 1);
        }
}

static void test_unused_keys_are_not_kept(void **state) {
        struct tree *t = *state;

        init(t, CLUSTER);
        reset(t);
        assert_false(root_has(t->dir, TRIARCH_SNAPSHOT_DIR));
}

/* Each reset gets further than the one before. */
static void test_killed_reset_keeps_one_copy_of_the_data(void **state) {
        struct tree *t = *state;
        struct fault f = { .log = -1 };

        init(t, CLUSTER);
        put_all(t, PATHS(KUBE_ETCD_DIR DB, KUBE_ETCD_DIR "/member/wal" WAL));
        do
                f.countdown++;
        while (run(t, &f, cmd_reset, "reset", "--force", (char *)NULL) == 128 + SIGKILL);
        expect_all(t, false, PATHS(KUBE_ETCD_DIR, KUBE_PKI_DIR, RESET_JOURNAL_FILE));
        assert_int_equal(count(t, KEPT), 1);
        assert_int_equal(count(t, KEPT KUBE_ETCD_DIR DB), 1);
        assert_int_equal(count(t, KEPT KUBE_ETCD_DIR "/member/wal" WAL), 1);
        assert_int_equal(count(t, KEPT KUBE_PKI_DIR "/sa.key"), 1);
}

static void test_data_stays_if_it_cannot_be_kept(void **state) {
        struct tree *t = *state;

        init(t, CLUSTER);
        put_all(t, PATHS(KUBE_ETCD_DIR DB, TRIARCH_SNAPSHOT_DIR));
        expect_exit(t, run(t, NULL, cmd_reset, "reset", "--force", (char *)NULL), EXIT_FAILED);
        expect_output(t, "--discard-all");
        expect_all(t, true, PATHS(KUBE_ETCD_DIR DB, KUBE_PKI_DIR "/ca.key"));
}

static void test_discard_all_keeps_nothing(void **state) {
        struct tree *t = *state;
        struct listing unused;

        provide_ca(t, &unused);
        for (int after_reset = 0; after_reset < 2; after_reset++) {
                init(t, CLUSTER);
                put_all(t, PATHS(KUBE_ETCD_DIR DB,
                                 TRIARCH_SNAPSHOT_DIR "/n1-0123abcd-20260101T000000Z.tar.zst"));
                if (after_reset)
                        reset(t);
                expect_exit(t, run(t, NULL, cmd_reset, "reset", "--yes", "--discard-all", (char *)NULL), 0);
                expect_all(t, false, PATHS(KUBE_ETCD_DIR, KUBE_PKI_DIR, TRIARCH_SNAPSHOT_DIR));
        }
}

static void put_snapshot(struct tree *t, const char *cluster, const char *series) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, TRIARCH_SNAPSHOT_DIR "/n1-%s-20260101T000000Z%s.tar.zst", cluster,
                 series);
        tree_put(t->dir, path, "x");
}

static void retire(struct tree *t, const char *reason) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct retired note = { 0 };

        init(t, CLUSTER);
        assert_int_equal(reset_load(t->dir, NULL, &r, NULL), 0);
        put_snapshot(t, r.journal.cluster, "");
        put_snapshot(t, r.journal.cluster, "-upgrade-from-v1.32.1-20260101T000000Z");
        put_snapshot(t, "0123abcd", "");
        tree_put(t->dir, KUBE_ETCD_DIR DB, "x");
        snprintf(note.reason, sizeof note.reason, "%s", reason);
        assert_int_equal(retired_store(t->dir, &note, NULL), 0);
}

/* No etcd answers, so an upgrade may be running. */
static void test_removed_master_keeps_only_snapshots_that_may_be_needed(void **state) {
        struct tree *t = *state;
        struct fault f = { .log = -1 };

        retire(t, RETIRED_BY_OPERATOR);
        do
                f.countdown++;
        while (run(t, &f, cmd_reset, "reset", "--force", (char *)NULL) == 128 + SIGKILL);
        assert_int_equal(count(t, TRIARCH_SNAPSHOT_DIR "/*"), 2);
        assert_int_equal(count(t, TRIARCH_SNAPSHOT_DIR "/*upgrade*"), 1);
        assert_int_equal(count(t, TRIARCH_SNAPSHOT_DIR "/*0123abcd*"), 1);
}

static void test_master_that_a_recovery_removed_keeps_all(void **state) {
        struct tree *t = *state;

        retire(t, RETIRED_BY_RECOVERY);
        reset(t);
        assert_int_equal(count(t, TRIARCH_SNAPSHOT_DIR "/*.zst"), 3);
        assert_int_equal(count(t, KEPT KUBE_ETCD_DIR DB), 1);
}

static void test_journal_of_an_earlier_life_is_ignored(void **state) {
        CLEANUP(reset_done) struct reset r = { 0 };
        struct tree *t = *state;

        init(t, CLUSTER);
        assert_int_equal(reset_load(t->dir, NULL, &r, NULL), 0);
        r.journal.left = true;
        reset_journal_store(&r);
        tree_put(t->dir, KUBE_ETCD_DIR DB, "x");
        reset(t);
        assert_int_equal(count(t, KEPT KUBE_ETCD_DIR DB), 1);
}

/* The first master is the one that is reset. u: up, d: down, a: without an agent, h: holds the lock, l: a
 * learner that is down. */
static void test_only_a_working_quorum_is_protected(void **) {
        static const struct {
                const char *masters;
                bool breaks;
        } cases[] = {
                { "u", false },    { "uu", false },   { "uuu", false },   { "uud", true },
                { "duu", false },  { "uuud", false }, { "uuudd", true },  { "uuuud", false },
                { "uua", true },   { "uaa", false },  { "auu", false },   { "uuh", true },
                { "huu", false },  { "uh", false },   { "uuuuh", false }, { "uul", false },
                { "uuudh", true }, { "luu", false },  { "duh", false },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *kinds = cases[i].masters, *holder = strchr(kinds, 'h');
                struct membership all = { .n = strlen(kinds), .agreed = true };
                struct error why;

                for (size_t k = 0; k < all.n; k++)
                        all.v[k] = (struct membership_master){ .up = !strchr("dl", kinds[k]),
                                                               .unreachable = strchr("dla", kinds[k]),
                                                               .learner = kinds[k] == 'l' };
                if (reset_breaks_quorum(&all, all.v, holder ? &all.v[holder - kinds] : NULL, &why) !=
                    cases[i].breaks)
                        fail_msg("%s", kinds);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TREE_TEST(test_external_etcd_is_kept),
                TREE_TEST(test_data_that_made_init_refuse_is_kept),
                TREE_TEST(test_control_plane_of_kubeadm_is_kept),
                TREE_TEST(test_only_own_files_are_deleted_behind_links),
                TREE_TEST(test_link_out_of_the_root_is_not_followed),
                TREE_TEST(test_data_of_the_operators_running_etcd_is_kept),
                TREE_TEST(test_mounted_snapshots_are_kept),
                TREE_TEST(test_etcd_disk_is_emptied),
                TREE_TEST(test_provided_ca_is_kept_for_the_next_init),
                TREE_TEST(test_killed_reset_keeps_only_the_provided_ca),
                TREE_TEST(test_leaving_master_keeps_no_ca_key),
                TREE_TEST(test_external_ca_need_not_sign_again),
                TREE_TEST(test_manifests_replace_a_damaged_configuration),
                TREE_TEST(test_interrupted_reset_finds_patched_directories),
                TREE_TEST(test_kubelet_state_is_deleted_but_not_volumes),
                TREE_TEST(test_root_ca_of_unknown_origin_is_moved_aside),
                TREE_TEST(test_unused_keys_are_not_kept),
                TREE_TEST(test_killed_reset_keeps_one_copy_of_the_data),
                TREE_TEST(test_data_stays_if_it_cannot_be_kept),
                TREE_TEST(test_discard_all_keeps_nothing),
                TREE_TEST(test_removed_master_keeps_only_snapshots_that_may_be_needed),
                TREE_TEST(test_master_that_a_recovery_removed_keeps_all),
                TREE_TEST(test_journal_of_an_earlier_life_is_ignored),
                cmocka_unit_test(test_only_a_working_quorum_is_protected),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
