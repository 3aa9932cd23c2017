/* The files of a master in each stage of a rotation. */
#include "pki/base64.h"
#include "pki/kubelet.h"
#include "pki/probe.h"
#include "pki/renew.h"
#include "tests/unit/rotation_fixture.h"

enum { LATER = FIXTURE_NOW + 30 * DAY };

static void assert_file(void *state, const char *file, const char *first, const char *second) {
        CLEANUP(freep) char *text = slurp(state, file);

        assert_memory_equal(text, first, strlen(first));
        assert_string_equal(text + strlen(first), second);
}

static void assert_conf(const struct pki_params *p, const char *issuer, const char *other) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };

        read_conf((void *)p->root, ADMIN, &k);
        assert_memory_equal(k.ca_pem, issuer, strlen(issuer));
        assert_string_equal(k.ca_pem + strlen(issuer), other);
        assert_true(chain_verifies(k.crt_pem, issuer, p->now));
}

static void test_stages(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(freep) char *key = slurp(*state, API_KEY), *crt = slurp(*state, API_CRT), *new_key = NULL;
        CLEANUP(versions_done) struct versions v = { 0 };

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_int_equal(install(&p, PKI_KIND_CLUSTER, VIEW_ACCEPT(v)), 1);
        assert_file(*state, CA_CRT, v.old.public, v.new.public);
        assert_file(*state, API_CRT, crt, "");
        assert_conf(&p, v.old.public, v.new.public);

        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_file(*state, CERT_DIR "/ca.key", v.new.key, "");
        assert_true(file_verifies(&p, API_CRT, v.old.public));
        assert_true(file_verifies(&p, API_CRT, v.new.public));
        assert_true(file_verifies(&p, PKI_KUBELET_CURRENT, v.new.public));
        assert_string_not_equal(new_key = slurp(*state, API_KEY), key);
        assert_conf(&p, v.new.public, v.old.public);
        assert_whole(&p);
        assert_int_equal(install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v)), 0);

        install(&p, PKI_KIND_CLUSTER, VIEW_FINISHED(v));
        assert_file(*state, CA_CRT, v.new.public, "");
        assert_conf(&p, v.new.public, "");
        assert_true(file_verifies(&p, API_CRT, v.old.public));
        assert_false(chain_verifies(crt, v.new.public, p.now));
        assert_whole(&p);
}

static void test_every_kind_goes_back(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);

        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                CLEANUP(pki_authority_done) struct pki_authority now = { 0 };
                CLEANUP(versions_done) struct versions v = { 0 };
                struct pki_trust_set view;

                versions_make(&p, k, &v);
                assert_true((v.new.cross == NULL) == (k == PKI_KIND_SERVICE_ACCOUNT));
                install(&p, k, VIEW_ISSUE(v));
                assert_whole(&p);
                assert_true(pki_install_trust(&p, k, &view) && view.both);
                assert_string_equal(view.other.v, v.old.id.v);
                assert_int_equal(pki_authority_current(&p, k, true, &now, NULL), -EINVAL);
                install(&p, k, VIEW_CANCELED(v));
                assert_whole(&p);
                assert_int_equal(pki_authority_current(&p, k, true, &now, NULL), 0);
                assert_string_equal(now.id.v, v.old.id.v);
        }
}

/* A chain with two cross certificates fails in GnuTLS. */
static void test_second_rotation_has_one_cross(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions first = { 0 }, second = { 0 };

        versions_make(&p, PKI_KIND_CLUSTER, &first);
        install(&p, PKI_KIND_CLUSTER, VIEW_FINISHED(first));
        versions_make(&p, PKI_KIND_CLUSTER, &second);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(second));
        assert_true(file_verifies(&p, API_CRT, first.new.public));
        assert_false(file_verifies(&p, API_CRT, first.old.public));
        install(&p, PKI_KIND_CLUSTER, VIEW_CANCELED(second));
        assert_true(file_verifies(&p, API_CRT, first.old.public));
}

/* kubeadm writes only the leaf. */
static void test_renewals_keep_or_get_the_cross(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 };
        struct fixture_log log = { 0 };
        struct pki_leaf leaf;
        struct pki_error e;
        uint64_t stamp;

        assert_int_equal(pki_renew(&p, "apiserver", &e), PKI_RENEW_DONE);
        versions_make(&p, PKI_KIND_CLUSTER, &v);
        install(&p, PKI_KIND_CLUSTER, VIEW_FINISHED(v));
        leaf = fixture_leaf(&p, "apiserver");
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), -ENOENT); /* the backup is of the dropped CA */
        p.now += DAY;
        assert_int_equal(pki_renew(&p, "apiserver", &e), PKI_RENEW_DONE);
        assert_false(pki_install_is_damaged(&p, PKI_KIND_CLUSTER));

        stamp = pki_install_stamp(&p);
        edit(*state, API_CRT, v.new.cross, "");
        assert_true(stamp != pki_install_stamp(&p) && pki_install_is_damaged(&p, PKI_KIND_CLUSTER));
        assert_int_equal(pki_install_repair(&p, PKI_KIND_CLUSTER, fixture_report, &log, &e), 1);
        assert_string_equal(log.text, "made apiserver\n");
        assert_true(file_verifies(&p, API_CRT, v.old.public));
        assert_int_equal(pki_install_repair(&p, PKI_KIND_ETCD, NULL, NULL, &e), 0);
}

static void test_same_key(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(freep) char *crt = slurp(*state, API_CRT);
        CLEANUP(versions_done) struct versions v = { 0 };
        char pin[PKI_PIN_SIZE], after[PKI_PIN_SIZE], path[PATH_MAX];
        struct pki_error e;

        assert_int_equal(pki_ca_pin(tmp_path(*state, CA_CRT, path), pin, &e), 0);
        assert_int_equal(pki_authority_current(&p, PKI_KIND_CLUSTER, true, &v.old, &e), 0);
        assert_int_equal(pki_authority_extend(&p, PKI_KIND_CLUSTER, &v.old, &v.new, &e), 0);
        assert_int_equal(pki_probe_end(v.new.public), LATER + 3650L * DAY);
        assert_int_equal(pki_authority_store(&p, &v.old, &e) | pki_authority_store(&p, &v.new, &e), 0);
        install(&p, PKI_KIND_CLUSTER, VIEW_FINISHED(v));
        assert_file(*state, API_CRT, crt, "");
        assert_true(chain_verifies(crt, v.new.public, p.now));
        assert_conf(&p, v.new.public, "");
        assert_int_equal(pki_ca_pin(path, after, &e), 0);
        assert_string_equal(pin, after);
        install(&p, PKI_KIND_CLUSTER, VIEW_CANCELED(v));
        assert_conf(&p, v.old.public, "");

        pki_authority_done(&v.new);
        p.ca_s = DAY;
        assert_int_equal(pki_authority_extend(&p, PKI_KIND_CLUSTER, &v.old, &v.new, &e), -EINVAL);
}

static void test_ca_that_cannot_cross_sign(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = fixture_key(*state, CERT_DIR "/ca.key");
        CLEANUP(X509_freep) X509 *ca = fixture_cert(*state, CA_CRT);
        CLEANUP(versions_done) struct versions v = { 0 };

        X509_EXTENSION_free(X509_delete_ext(ca, X509_get_ext_by_NID(ca, NID_basic_constraints, -1)));
        add_extension(ca, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
        assert_true(X509_sign(ca, key, EVP_sha256()) > 0);
        write_cert(*state, CA_CRT, ca);
        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_null(v.new.cross);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_whole(&p);
}

static void test_intermediate_ca_is_not_replaced_by_a_root(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 }, next = { 0 };
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_int_equal(pki_authority_parse(v.new.cross, v.new.key, NULL, &next.old), 0);
        assert_int_equal(pki_authority_generate(&p, PKI_KIND_CLUSTER, &next.old, &next.new, &e), -EREMOTE);
        assert_true(ends_with(e.remedy, "with --cert and --key"));
        assert_int_equal(pki_authority_extend(&p, PKI_KIND_CLUSTER, &next.old, &next.new, &e), -EREMOTE);
}

/* The oldest clusters of kubeadm have such a CA, and they are the first whose CA expires. */
static void test_rsa_ca_without_key_identifier(void **state) {
        struct pki_params p = fixture_params(*state);
        CLEANUP(pki_authority_done) struct pki_authority extended = { 0 };
        CLEANUP(versions_done) struct versions v = { 0 };
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(X509_freep) X509 *ca = NULL;
        struct pki_error e;

        p.alg = PKI_RSA_2048;
        assert_int_equal(pki_certs_ensure(&p, "ca", NULL, NULL, &e), 0);
        ca = fixture_cert(*state, CA_CRT);
        key = fixture_key(*state, CERT_DIR "/ca.key");
        X509_EXTENSION_free(X509_delete_ext(ca, X509_get_ext_by_NID(ca, NID_subject_key_identifier, -1)));
        assert_true(X509_sign(ca, key, EVP_sha256()) > 0);
        write_cert(*state, CA_CRT, ca);
        p = fixture_master(*state, LATER);
        p.alg = PKI_RSA_2048;
        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_non_null(strstr(v.new.key, "BEGIN RSA PRIVATE KEY"));
        assert_int_equal(pki_authority_extend(&p, PKI_KIND_CLUSTER, &v.old, &extended, &e), 0);
        assert_true(file_verifies(&p, API_CRT, extended.public));

        p.alg = PKI_ECDSA_P256; /* RSA keys for all leaves would take seconds */
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_true(file_verifies(&p, API_CRT, v.old.public));
        assert_true(file_verifies(&p, API_CRT, v.new.public));
        assert_whole(&p);
}

static void test_witness(void **state) {
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_error e;

        p.witness = true;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                CLEANUP(versions_done) struct versions v = { 0 };

                versions_make(&p, k, &v);
                install(&p, k, VIEW_FINISHED(v));
                assert_false(pki_install_find_stale(&p, k, VIEW_FINISHED(v), log.text));
        }
        assert_whole(&p);
        assert_int_equal(access(tmp_path(*state, API_CRT, e.file), F_OK), -1);
}

/* The cluster may wait for a master for longer than a leaf is valid. */
static void test_renewal_in_every_stage(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        for (int issues = 0; issues < 2; issues++) {
                install(&p, PKI_KIND_CLUSTER, issues ? VIEW_ISSUE(v) : VIEW_ACCEPT(v));
                p.now += 400L * DAY;
                assert_false(file_verifies(&p, API_CRT, v.old.public));
                assert_int_equal(pki_renew(&p, "apiserver", &e), PKI_RENEW_DONE);
                assert_int_equal(pki_renew(&p, "admin.conf", &e), PKI_RENEW_DONE);
                assert_true(file_verifies(&p, API_CRT, v.old.public));
                assert_int_equal(file_verifies(&p, API_CRT, v.new.public), issues);
                assert_conf(&p, issues ? v.new.public : v.old.public, issues ? v.old.public : v.new.public);
        }
}

static void test_external_ca(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions made = { 0 }, v = { 0 };
        char crt[PATH_MAX], key[PATH_MAX], name[PKI_TITLE_SIZE];
        struct pki_error e;

        assert_int_equal(pki_authority_current(&p, PKI_KIND_CLUSTER, true, &made.old, &e), 0);
        assert_int_equal(pki_authority_generate(&p, PKI_KIND_CLUSTER, &made.old, &made.new, &e), 0);
        put(*state, "/given.crt", made.new.public, 0644);
        put(*state, "/given.key", made.new.key, 0600);
        tmp_path(*state, "/given.crt", crt);
        assert_int_equal(pki_authority_import(&p, crt, NULL, &made.old, &v.new, &e), -EINVAL);
        assert_string_equal(e.remedy, "add --key");
        assert_int_equal(
                pki_authority_import(&p, crt, tmp_path(*state, "/given.key", key), &made.old, &v.new, &e), 0);
        assert_non_null(v.new.cross);
        pki_authority_done(&v.new);
        assert_int_equal(
                pki_authority_import(&p, tmp_path(*state, API_CRT, key), NULL, &made.old, &v.new, &e),
                -EINVAL);

        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/ca.key", key)), 0);
        assert_int_equal(pki_authority_current(&p, PKI_KIND_CLUSTER, true, &v.old, &e), 0);
        assert_int_equal(pki_authority_generate(&p, PKI_KIND_CLUSTER, &v.old, &v.new, &e), -EREMOTE);
        assert_int_equal(pki_authority_import(&p, crt, NULL, &v.old, &v.new, &e), 0);
        assert_null(v.new.cross);
        assert_int_equal(pki_authority_store(&p, &v.old, &e) | pki_authority_store(&p, &v.new, &e), 0);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_int_equal(access(key, F_OK), -1);
        assert_true(pki_install_find_stale(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), name));
        assert_string_equal(name, "apiserver");
        assert_int_equal(pki_renew(&p, "apiserver", &e), PKI_RENEW_REQUESTED);
        assert_int_equal(pki_renew(&p, "admin.conf", &e), PKI_RENEW_REQUESTED);
}

static void test_damaged_ring_changes_nothing(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 };
        char path[PATH_MAX];
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_true(pki_authority_path(&p, v.new.id, PKI_AUTHORITY_KEY, path));
        put(*state, path + strlen(p.root), v.old.key, 0600);
        assert_int_equal(pki_install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), &e), -ENOKEY);
        assert_file(*state, CA_CRT, v.old.public, "");
}

static void test_ring_without_the_key(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 };
        char path[PATH_MAX];
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_int_equal(pki_install_check(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), &e), 0);
        assert_true(pki_authority_path(&p, v.new.id, PKI_AUTHORITY_KEY, path) && unlink(path) == 0);
        assert_int_equal(pki_install_check(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), &e), -ENOKEY);
        assert_string_equal(e.file, path);
        assert_int_equal(pki_install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), &e), -ENOKEY);
        assert_file(*state, CA_CRT, v.old.public, "");
}

static void test_unusable_kubeconfig_blocks_only_the_start(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        edit(*state, ADMIN, "client-certificate-data", "token");
        assert_int_equal(pki_install_check(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), &e), -EINVAL);
        assert_true(ends_with(e.file, ADMIN));
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_true(file_verifies(&p, PKI_KUBELET_CURRENT, v.new.public));
}

/* A directory in the place of the temporary file makes the write fail. */
static void test_failed_write_leaves_a_matching_pair(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(freep) char *key = slurp(*state, API_KEY);
        CLEANUP(versions_done) struct versions v = { 0 };
        char path[PATH_MAX];
        struct stat st;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        set_mode(*state, API_KEY, 0644);
        assert_int_equal(file_mkdir_p(tmp_path(*state, CERT_DIR "/.apiserver.crt.triarch/x", path), 0700), 0);
        assert_true(pki_install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v), NULL) < 0);
        assert_file(*state, API_KEY, key, "");
        assert_int_equal(rmdir(path), 0);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_int_equal(stat(tmp_path(*state, API_KEY, path), &st), 0);
        assert_int_equal(st.st_mode & 0777, 0640);
}

static void test_old_ca_expires_before_finish(void **state) {
        struct pki_params p = fixture_master(*state, FIXTURE_NOW + 3600L * DAY);
        CLEANUP(versions_done) struct versions v = { 0 };

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_int_equal(fixture_leaf(&p, "ca").ends, pki_probe_end(v.old.public));
        p.now += 100L * DAY;
        assert_int_equal(fixture_leaf(&p, "ca").ends, pki_probe_end(v.new.public));
        assert_true(file_verifies(&p, API_CRT, v.new.public));
        assert_false(pki_install_is_damaged(&p, PKI_KIND_CLUSTER));
        install(&p, PKI_KIND_CLUSTER, VIEW_FINISHED(v));
}

static void test_ca_that_was_used_before(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(versions_done) struct versions v = { 0 }, again = { 0 };
        char crt[PATH_MAX], key[PATH_MAX];
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_true(pki_authority_path(&p, v.old.id, PKI_AUTHORITY_PUBLIC, crt) &&
                    pki_authority_path(&p, v.old.id, PKI_AUTHORITY_KEY, key));
        assert_int_equal(pki_authority_import(&p, crt, key, &v.new, &again.new, &e), -EINVAL);
        assert_string_equal(e.remedy, "use a new CA");
        assert_true(pki_authority_path(&p, v.new.id, PKI_AUTHORITY_PUBLIC, crt) &&
                    pki_authority_path(&p, v.new.id, PKI_AUTHORITY_KEY, key));
        assert_int_equal(pki_authority_import(&p, crt, key, &v.old, &again.new, &e), 0); /* after a cancel */
}

static void test_probes(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(freep) char *crt = NULL, *key = NULL, *bundle = NULL, *token = NULL;
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_id id;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_int_equal(pki_probe_client(&v.new, true, p.now, &crt, &key), 0);
        assert_true(chain_verifies(crt, v.old.public, p.now));
        bundle = pki_base64_encode(v.old.public);
        assert_true(pki_probe_bundle_has(bundle, &v.old));
        assert_false(pki_probe_bundle_has(bundle, &v.new));
        token = pki_base64_encode("eyJraWQiOiJBQUVDQXdRRkJ2X19DUSJ9.e30.c2ln"); /* {"kid":"AAECAwQFBv__CQ"} */
        assert_true(pki_probe_token_signer(token, &id));
        assert_string_equal(id.v, "00010203040506ff");
        assert_false(pki_probe_token_signer(bundle, &id));
}

/* The fixture's master plays the worker, and signs its CSR from a copy of the ring. */
int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_stages),
                tmp_test(test_every_kind_goes_back),
                tmp_test(test_second_rotation_has_one_cross),
                tmp_test(test_renewals_keep_or_get_the_cross),
                tmp_test(test_same_key),
                tmp_test(test_ca_that_cannot_cross_sign),
                tmp_test(test_intermediate_ca_is_not_replaced_by_a_root),
                tmp_test(test_rsa_ca_without_key_identifier),
                tmp_test(test_witness),
                tmp_test(test_renewal_in_every_stage),
                tmp_test(test_external_ca),
                tmp_test(test_damaged_ring_changes_nothing),
                tmp_test(test_ring_without_the_key),
                tmp_test(test_unusable_kubeconfig_blocks_only_the_start),
                tmp_test(test_failed_write_leaves_a_matching_pair),
                tmp_test(test_old_ca_expires_before_finish),
                tmp_test(test_ca_that_was_used_before),
                tmp_test(test_probes),
        };

        return cmocka_run_group_tests_name("pki_rotation", tests, NULL, NULL);
}
