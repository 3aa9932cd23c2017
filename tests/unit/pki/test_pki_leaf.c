/* The certificates of a machine, one after the other, as they are. */
#include "agent/base/util/file.h"
#include "pki/leaf.h"
#include "tests/unit/pki_fixture.h"
#include <errno.h>

/* What pki_leaf_at() returns for it; *ret as it was filled. */
static int look(const struct pki_params *p, const char *name, struct pki_leaf *ret, struct pki_error *e) {
        for (size_t i = 0;; i++) {
                int r = pki_leaf_at(p, i, ret, e);

                if (r == 0)
                        fail_msg("no %s", name);
                if (!strcmp(ret->name, name))
                        return r;
        }
}

static void test_files_and_kubeconfigs(void **state) {
        struct pki_params p = fixture_params(*state);
        unsigned char hash[32];
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;
        X509 *crt;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(look(&p, "apiserver", &leaf, &e), 1);
        assert_string_equal(leaf.signer, "ca");
        assert_string_equal(leaf.path, CERT_DIR "/apiserver.crt");
        assert_false(leaf.missing || leaf.external);
        assert_int_equal(leaf.ends, FIXTURE_NOW + 365 * 86400);
        assert_non_null(crt = fixture_cert(*state, CERT_DIR "/apiserver.crt"));
        assert_int_equal(X509_digest(crt, EVP_sha256(), hash, NULL), 1);
        assert_memory_equal(leaf.hash, hash, sizeof hash);
        X509_free(crt);
        assert_int_equal(look(&p, "admin.conf", &leaf, &e), 1);
        assert_string_equal(leaf.path, KUBE_DIR "/admin.conf");
        assert_int_equal(leaf.ends, FIXTURE_NOW + 365 * 86400);
        assert_int_equal(look(&p, "etcd-ca", &leaf, &e), 1);
        assert_null(leaf.signer);
        assert_int_equal(look(&p, "kubelet-server", &leaf, &e), 1);
        assert_true(leaf.missing);
}

/* The kubelet turns its client certificate itself: kubelet.conf only names the file. */
static void test_the_kubelets(void **state) {
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(pki_kubelet_finalize(&p, fixture_report, &log, &e), 0);
        assert_int_equal(look(&p, "kubelet.conf", &leaf, &e), 1);
        assert_memory_equal(leaf.path, "/var/lib/kubelet/pki/kubelet-client-2", 37);
        assert_int_equal(leaf.ends, FIXTURE_NOW + 365 * 86400);
}

static void test_external_and_unreadable(void **state) {
        struct pki_params p = fixture_params(*state);
        char path[PATH_MAX];
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/etcd/ca.key", path)), 0);
        assert_int_equal(look(&p, "etcd-ca", &leaf, &e), 1);
        assert_true(leaf.external && !leaf.missing);
        assert_int_equal(look(&p, "etcd-peer", &leaf, &e), 1);
        assert_true(leaf.external && !leaf.missing);
        assert_int_equal(look(&p, "apiserver", &leaf, &e), 1);
        assert_false(leaf.external);
        tmp_path(*state, KUBE_DIR "/admin.conf", path);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, "a: [", 4, 0), 0);
        assert_int_equal(look(&p, "admin.conf", &leaf, &e), -EINVAL);
        assert_string_equal(e.file, path);
        p.external_etcd = true;
        for (size_t i = 0; pki_leaf_at(&p, i, &leaf, &e) != 0; i++)
                assert_null(strstr(leaf.name, "etcd"));
}

/* An etcd elsewhere: only what the API server shows it is watched. */
static void test_the_certificate_for_an_etcd_elsewhere(void **state) {
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        p.external_etcd = true;
        p.etcd_crt = CERT_DIR "/etcd/server.crt";
        assert_int_equal(look(&p, "apiserver-etcd-client", &leaf, &e), 1);
        assert_string_equal(leaf.path, CERT_DIR "/etcd/server.crt");
        assert_true(leaf.external && !leaf.missing && !leaf.unfit);
}

/* serverTLSBootstrap was switched on: what the kubelet signed for itself is not in use any more. */
static void test_what_the_cluster_signs_for_the_kubelet(void **state) {
        static const char dated[] = "/var/lib/kubelet/pki/kubelet-server-2026-11-23-02-13-20.pem";
        struct pki_params p = fixture_params(*state);
        char path[PATH_MAX], to[PATH_MAX];
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "/var/lib/kubelet/pki", path), 0755), 0);
        assert_int_equal(link(tmp_path(*state, CERT_DIR "/apiserver.crt", path), tmp_path(*state, dated, to)),
                         0);
        assert_int_equal(
                symlink(dated, tmp_path(*state, "/var/lib/kubelet/pki/kubelet-server-current.pem", path)), 0);
        assert_int_equal(look(&p, "kubelet-server", &leaf, &e), 1);
        assert_string_equal(leaf.path, dated);
        assert_true(leaf.external && !leaf.missing);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_files_and_kubeconfigs),
                tmp_test(test_the_kubelets),
                tmp_test(test_external_and_unreadable),
                tmp_test(test_the_certificate_for_an_etcd_elsewhere),
                tmp_test(test_what_the_cluster_signs_for_the_kubelet),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
