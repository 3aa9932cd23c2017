/* Which files of a master belong into a snapshot. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/snapshot/files.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

static void put(void *root, const char *path, const char *text) {
        char real[PATH_MAX], dir[PATH_MAX];

        tmp_path(root, path, real);
        snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(real, '/') - real), real);
        assert_int_equal(file_mkdir_p(dir, 0755), 0);
        assert_int_equal(file_write(real, 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

static unsigned warnings;
static char warned[PATH_MAX];

static void warn(const char *path, const char *text) {
        assert_true(*text);
        snprintf(warned, sizeof warned, "%s", path);
        warnings++;
}

static bool has(const struct snapshot_files *f, const char *path) {
        size_t n = 0;

        for (size_t i = 0; i < f->n; i++)
                n += !strcmp(f->v[i], path);
        assert_true(n <= 1);
        return n == 1;
}

#define POD(argument)                                                                                        \
        "spec:\n  containers:\n  - command: [kube-apiserver, '--encryption-provider-config=" argument        \
        "', --audit-log-path=/enc/audit.log, --profiling=false]\n"                                           \
        "    volumeMounts: [{name: a, mountPath: /enc}, {name: b, mountPath: /enc/deep/}]\n"                 \
        "  volumes: [{name: a, hostPath: {path: /root/keys}}, {name: b, hostPath: {path: /srv}}]\n"

static int find(void *root, const struct config *c, struct snapshot_files *f, struct error *e) {
        warnings = 0;
        *e = (struct error){ 0 };
        return snapshot_files_find(root, c, warn, f, e);
}

static void test_what_belongs(void **state) {
        static const char *const in[] = {
                "/etc/kubernetes/admin.conf",  "/etc/kubernetes/manifests/kube-apiserver.yaml",
                "/etc/triarch/vip.key",        "/data/pki/ca.key",
                "/data/pki/etcd/ca.key",       "/patches/etcd.yaml",
                "/var/lib/kubelet/config.yaml"
        };
        static const char *const out[] = { "/etc/kubernetes/tmp/kubeadm-backup-etcd-1/db",
                                           "/etc/kubernetes/.x.triarch", "/var/lib/kubelet/pki/kubelet.crt",
                                           "/var/lib/triarch/tokens/a", "/root/keys/audit.log" };
        const struct config c = { .cert_dir = (char *)"/data/pki/", .patches_dir = (char *)"/patches" };
        CLEANUP(snapshot_files_done) struct snapshot_files f = { 0 };
        struct error e;

        for (size_t i = 0; i < ARRAY_SIZE(in); i++)
                put(*state, in[i], i == 1 ? POD("/enc/conf.yaml") : "x");
        for (size_t i = 0; i < ARRAY_SIZE(out); i++)
                put(*state, out[i], "x");
        put(*state, "/root/keys/conf.yaml", "secret");
        assert_int_equal(find(*state, &c, &f, &e), 0);
        for (size_t i = 0; i < ARRAY_SIZE(in); i++)
                if (!has(&f, in[i]))
                        fail_msg("%s is not among them", in[i]);
        assert_true(has(&f, "/root/keys/conf.yaml")); /* as this machine has it, not the container */
        assert_string_equal(f.encryption, "/root/keys/conf.yaml");
        assert_int_equal(f.n, ARRAY_SIZE(in) + 1);
        assert_int_equal(warnings, 0);
}

static void test_encryption_keys(void **state) {
        const struct config c = { .cert_dir = (char *)"/etc/kubernetes/pki" };
        CLEANUP(snapshot_files_done) struct snapshot_files f = { 0 };
        struct error e;

        put(*state, "/etc/kubernetes/manifests/kube-apiserver.yaml", POD("/enc/deep/conf.yaml"));
        assert_int_equal(find(*state, &c, &f, &e), 0);
        assert_string_equal(f.encryption, "/srv/conf.yaml"); /* the mount that is nearest */
        assert_false(has(&f, f.encryption));
        snapshot_files_done(&f);
        put(*state, "/srv/conf.yaml", "secret");
        assert_int_equal(find(*state, &c, &f, &e), 0);
        assert_string_equal(f.encryption, "/srv/conf.yaml");
        snapshot_files_done(&f);
        put(*state, "/etc/kubernetes/manifests/.etcd.yaml.restarting", "");
        assert_int_equal(find(*state, &c, &f, &e), -EAGAIN);
        assert_non_null(strstr(e.message, "a rollout is restarting etcd"));
}

static void test_what_is_left_out_is_told(void **state) {
        const struct config c = { .cert_dir = (char *)"/etc/kubernetes/pki" };
        CLEANUP(snapshot_files_done) struct snapshot_files f = { 0 };
        char path[PATH_MAX];
        struct error e;

        put(*state, "/etc/kubernetes/a", "x");
        put(*state, "/etc/kubernetes/backup.tar", "x");
        assert_int_equal(truncate(tmp_path(*state, "/etc/kubernetes/backup.tar", path), 2 << 20), 0);
        assert_int_equal(symlink("a", tmp_path(*state, "/etc/kubernetes/link", path)), 0);
        assert_int_equal(symlink(".", tmp_path(*state, "/etc/kubernetes/loop", path)), 0);
        assert_int_equal(find(*state, &c, &f, &e), 0);
        assert_int_equal(f.n, 2);
        assert_true(has(&f, "/etc/kubernetes/link"));
        assert_int_equal(warnings, 1);
        assert_string_equal(warned, "/etc/kubernetes/backup.tar");
}

#define OTHER_POD(volume)                                                                                    \
        "spec:\n  containers: [{name: a}, {name: b, volumeMounts: [{name: v, mountPath: /v}]}]\n"            \
        "  volumes: [{name: v, hostPath: " volume "}]\n"

static void test_everything_that_a_new_machine_needs(void **state) {
        static const char *const files[] = { "/root/keys/conf.yaml", "/root/keys/sub/limits.yaml",
                                             "/opt/proxy/proxy.cfg", "/etc/ssl/mirror.crt",
                                             "/root/password" };
        struct registry registry = { .ca_file = (char *)files[3], .password_file = (char *)files[4] };
        const struct config c = { .cert_dir = (char *)"/etc/kubernetes/pki", .registries = { &registry, 1 } };
        CLEANUP(snapshot_files_done) struct snapshot_files f = { 0 };
        struct error e;

        put(*state, "/etc/kubernetes/manifests/kube-apiserver.yaml", POD("/enc/conf.yaml"));
        put(*state, "/etc/kubernetes/manifests/proxy.yml",
            OTHER_POD("{path: /opt/proxy/proxy.cfg, type: File}"));
        put(*state, "/etc/kubernetes/manifests/ca.yaml",
            OTHER_POD("{path: /etc/ssl/certs, type: Directory}"));
        put(*state, "/etc/ssl/certs/public.pem", "x");
        put(*state, "/root/keys/audit-2030-01-01T00-00-00.000.log.gz", "x");
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                put(*state, files[i], "x");
        assert_int_equal(find(*state, &c, &f, &e), 0);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (!has(&f, files[i]))
                        fail_msg("%s is missing", files[i]);
        assert_int_equal(f.n, ARRAY_SIZE(files) + 3);
        assert_int_equal(warnings, 0);
}

static void test_omitted_volumes_are_reported(void **state) {
        static const char *const cases[][2] = {
                { OTHER_POD("{path: /var/lib/database}"), "/var/lib/database" },
                { OTHER_POD("{path: /var/log/audit/, type: Directory}"), "/var/log/audit" },
                { OTHER_POD("{path: /srv/many}"), "/srv/many" },
                { "hostPath: [", "/etc/kubernetes/manifests/other.yaml" },
        };
        const struct config c = { .cert_dir = (char *)"/etc/kubernetes/pki" };
        char first[PATH_MAX], path[PATH_MAX], name[32];
        struct error e;

        put(*state, "/var/lib/database/data", "x");
        put(*state, "/srv/many/first", "x");
        for (unsigned i = 0; i < 256; i++) {
                snprintf(name, sizeof name, "/srv/many/%u", i);
                assert_int_equal(
                        link(tmp_path(*state, "/srv/many/first", first), tmp_path(*state, name, path)), 0);
        }
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(snapshot_files_done) struct snapshot_files f = { 0 };

                put(*state, "/etc/kubernetes/manifests/other.yaml", cases[i][0]);
                assert_int_equal(find(*state, &c, &f, &e), 0);
                assert_int_equal(f.n, 1);
                assert_int_equal(warnings, 1);
                assert_string_equal(warned, cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_what_belongs),
                tmp_test(test_encryption_keys),
                tmp_test(test_what_is_left_out_is_told),
                tmp_test(test_everything_that_a_new_machine_needs),
                tmp_test(test_omitted_volumes_are_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
