/* `triarch certs renew` and `certs kubeconfig` on a tree, as people run it. */
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "pki/key.h"
#include "pki/kubeconfig.h"
#include "pki/signer.h"
#include "tests/unit/pki_misfit.h"
#include "tests/unit/program.h"

#define CONFIG "/etc/triarch/config.yaml"

static char out[1 << 16];

/* Up to five words behind `triarch`, and --root. */
static int run(void *state, const char *a, const char *b, const char *c, const char *d) {
        const char *const given[] = { a, b, c, d };
        const char *words[8] = { "triarch", "--root", state };
        size_t n = 3;

        for (size_t i = 0; i < ARRAY_SIZE(given); i++)
                if (given[i])
                        words[n++] = given[i];
        return program_run(words, out, sizeof out);
}

static void make_master(void *state) {
        const char *const words[] = { "triarch",      "init",  "--root",
                                      state,          "--vip", "172.18.0.192/22",
                                      "--node-name",  "host1", "--apiserver-advertise-address",
                                      "172.18.0.154", NULL };

        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
}

static void assert_has_san(void *state, const char *name) {
        X509 *crt = fixture_cert(state, CERT_DIR "/apiserver.crt");

        assert_int_equal(X509_check_host(crt, name, 0, 0, NULL), 1);
        X509_free(crt);
}

/* The certificates of the control plane are eight months old, kubeconfigs are new. SANs are today's. */
static void test_only_what_is_due(void **state) {
        struct pki_params p = fixture_params(*state);
        struct pki_error e;

        p.now = time(NULL) - (time_t)250 * DAY;
        assert_int_equal(pki_certs_ensure(&p, "all", NULL, NULL, &e), 0);
        make_master(*state);
        edit(*state, CONFIG, "kind: ClusterConfiguration\n",
             "kind: ClusterConfiguration\napiServer: {certSANs: [api.example.com]}\n");
        assert_int_equal(run(*state, "certs", "renew", "--due", NULL), 0);
        assert_non_null(strstr(out, "renewed apiserver: " CERT_DIR "/apiserver.crt expires on 20"));
        assert_non_null(strstr(out, "renewed etcd-peer: "));
        assert_null(strstr(out, ".conf"));
        assert_has_san(*state, "api.example.com");
        assert_int_equal(run(*state, "certs", "renew", "--due", NULL), 0);
        assert_string_equal(out, "no certificates are due for renewal\n");
}

static void test_json(void **state) {
        json_t *o, *one;

        make_master(*state);
        edit(*state, CONFIG, "certificateValidityPeriod: 8760h", "certificateValidityPeriod: 87600h");
        assert_int_equal(run(*state, "certs", "renew", "etcd-peer", "-ojson"), 0);
        assert_non_null(o = json_loads(out, 0, NULL));
        one = json_array_get(json_object_get(o, "certificates"), 0);
        assert_int_equal(json_array_size(json_object_get(o, "certificates")), 1);
        assert_string_equal(json_string_value(json_object_get(one, "name")), "etcd-peer");
        assert_string_equal(json_string_value(json_object_get(one, "result")), "renewed");
        json_decref(o);
}

/* The others are renewed all the same. */
static void test_one_that_fails(void **state) {
        make_master(*state);
        edit(*state, CONFIG, "certificateValidityPeriod: 8760h", "certificateValidityPeriod: 87600h");
        put(*state, CERT_DIR "/etcd/server.key", "not a key\n", 0600);
        assert_int_equal(run(*state, "certs", "renew", NULL, NULL), 1);
        assert_non_null(
                strstr(out, "etcd/server.key: the file contains no unencrypted private key in PEM format"));
        assert_non_null(strstr(out, "renewed etcd-peer: "));
        assert_non_null(strstr(out, "renewed scheduler.conf: "));
}

static void test_all_skips_what_the_kubelet_rotates(void **state) {
        char file[PATH_MAX], path[PATH_MAX];

        make_master(*state);
        put(*state, "/var/lib/kubelet/pki/kubelet-server-1.pem", "", 0600);
        assert_int_equal(rename(tmp_path(*state, CERT_DIR "/apiserver.crt", path),
                                tmp_path(*state, "/var/lib/kubelet/pki/kubelet-server-1.pem", file)),
                         0);
        assert_int_equal(link(file, path), 0);
        assert_int_equal(
                symlink(file, tmp_path(*state, "/var/lib/kubelet/pki/kubelet-server-current.pem", path)), 0);
        assert_int_equal(run(*state, "certs", "renew", NULL, NULL), 0);
        assert_int_equal(run(*state, "certs", "renew", "kubelet-server", NULL), 1);
}

static void test_nothing_to_do_here(void **state) {
        static const char alone[] =
                "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                "vip:\n  address: 172.18.0.192/22\n  election: priority\n  transport: ip\n";

        assert_int_equal(run(*state, "certs", "renew", "--due", NULL), 3); /* no configuration at all */
        make_master(*state);
        assert_int_equal(run(*state, "certs", "renew", "nothing", NULL), 3);
        assert_non_null(strstr(out, "no renewable certificate is named \"nothing\""));
        assert_int_equal(run(*state, "certs", "renew", "ca", NULL), 3);
        put(*state, CONFIG, alone, 0644);
        assert_int_equal(run(*state, "certs", "renew", "--due", NULL), 0);
        assert_string_equal(out, "");
        assert_int_equal(run(*state, "certs", "renew", NULL, NULL), 3);
        assert_non_null(strstr(out, "configures a VIP for other services, without Kubernetes"));
}

/* Runs `certs kubeconfig`, and returns the lifetime of the certificate from about now. */
static time_t new_kubeconfig(void *state, const char *ttl, struct pki_kubeconfig *ret) {
        CLEANUP(X509_freep) X509 *ca = fixture_cert(state, CERT_DIR "/ca.crt"), *crt = NULL;
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        const time_t before = time(NULL);
        const char *note;
        char why[200];
        struct tm tm;

        assert_int_equal(run(state, "certs", "kubeconfig", ttl, NULL), 0);
        assert_non_null(note = strstr(out, "This kubeconfig has full access to the cluster until 20"));
        pki_kubeconfig_done(ret);
        assert_int_equal(pki_kubeconfig_parse(out, (size_t)(note - out), ret, why), 0);
        assert_int_equal(pki_cert_from_pem(ret->crt_pem, strlen(ret->crt_pem), &crt), 0);
        assert_int_equal(pki_key_from_pem(ret->key_pem, strlen(ret->key_pem), &key), 0);
        assert_int_equal(X509_check_private_key(crt, key), 1);
        assert_true(pki_signed_by(crt, ca));
        assert_string_equal(X509_NAME_oneline(X509_get_subject_name(crt), why, sizeof why),
                            "/O=kubeadm:cluster-admins/CN=kubernetes-admin");
        assert_int_equal(ASN1_TIME_to_tm(X509_get0_notAfter(crt), &tm), 1);
        return timegm(&tm) - before;
}

static void test_kubeconfig(void **state) {
        enum { HOUR = 3600, SLACK = 600 };
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 }, second = { 0 };
        CLEANUP(freep) char *ca = NULL, *other = NULL, *both = NULL, *commented = NULL;

        make_master(*state);
        assert_uint_in_range(new_kubeconfig(*state, NULL, &k), 365 * DAY, 365 * DAY + SLACK);
        assert_string_equal(k.server, "https://172.18.0.192:6443");
        assert_uint_in_range(new_kubeconfig(*state, "--ttl=30d", &second), 30 * DAY, 30 * DAY + SLACK);
        assert_string_not_equal(k.key_pem, second.key_pem);

        ca = slurp(*state, CERT_DIR "/ca.crt");
        other = slurp(*state, CERT_DIR "/etcd/ca.crt");
        assert_true(asprintf(&both, "%s%s", ca, other) > 0);
        assert_true(asprintf(&commented, "%s# a second CA\n%s", ca, other) > 0);
        put(*state, CERT_DIR "/ca.crt", commented, 0644);
        assert_uint_in_range(new_kubeconfig(*state, "--ttl=8h", &k), 8 * HOUR, 8 * HOUR + SLACK);
        assert_string_equal(k.ca_pem, both);
        assert_null(strstr(out, "CA expires"));
}

static void test_kubeconfig_limits(void **state) {
        static const char *const wrong[] = { "",    "30",    "d",      "0d", "59s",
                                             "-1h", "3651d", "87601h", "1y", "99999999999999999999d" };
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        struct pki_params p = fixture_params(*state);
        char path[PATH_MAX];

        p.now = time(NULL) - (time_t)250 * DAY;
        assert_int_equal(pki_certs_ensure(&p, "ca", NULL, NULL, NULL), 0);
        make_master(*state);
        for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
                assert_int_equal(run(*state, "certs", "kubeconfig", "--ttl", wrong[i]), 3);
                assert_non_null(strstr(out, "--ttl"));
        }
        new_kubeconfig(*state, "--ttl=3650d", &k);
        assert_non_null(strstr(out, "UTC, when the cluster's CA expires."));

        snprintf(path, sizeof path, "%s" CERT_DIR "/ca.key", (const char *)*state);
        assert_int_equal(unlink(path), 0);
        assert_int_equal(run(*state, "certs", "kubeconfig", NULL, NULL), 1);
        assert_non_null(strstr(out, "ca.key: the key of the cluster's CA is not on this machine"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_only_what_is_due),
                tmp_test(test_json),
                tmp_test(test_one_that_fails),
                tmp_test(test_nothing_to_do_here),
                tmp_test(test_kubeconfig),
                tmp_test(test_kubeconfig_limits),
                tmp_test(test_all_skips_what_the_kubelet_rotates),
        };

        return cmocka_run_group_tests_name("certs_renew", tests, NULL, NULL);
}
