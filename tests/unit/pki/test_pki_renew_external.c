/* Renewal where the CA's key is elsewhere: requests, and what the CA makes of them. */
#include "pki/leaf.h"
#include "pki/renew.h"
#include "tests/unit/rotation_fixture.h"
#include <errno.h>
#include <utime.h>

enum { YEAR = 365 * DAY, LATER = FIXTURE_NOW + 250 * DAY };

#define AWAY  "/away.key"
#define ADMIN KUBE_DIR "/admin.conf"

/* A master whose CA's key has gone, eight months later. */
static struct pki_params made(void *state) {
        struct pki_params p = fixture_params(state);
        char from[PATH_MAX], to[PATH_MAX];
        struct fixture_log log;
        struct pki_error e;

        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(rename(tmp_path(state, CERT_DIR "/ca.key", from), tmp_path(state, AWAY, to)), 0);
        p.now = LATER;
        return p;
}

static int renew(const struct pki_params *p, const char *name, struct pki_error *e) {
        *e = (struct pki_error){ 0 };
        return pki_renew(p, name, e);
}

/* What the operator's CA does. cn NULL: the subject is the request's. */
static void sign(void *state, const char *csr, const char *crt_file, const char *ca_key, const char *cn) {
        X509 *crt = X509_new(), *ca = fixture_cert(state, CERT_DIR "/ca.crt");
        EVP_PKEY *key = fixture_key(state, ca_key);
        char path[PATH_MAX];
        FILE *f = fopen(tmp_path(state, csr, path), "re");
        X509_REQ *request;

        assert_non_null(f);
        assert_non_null(request = PEM_read_X509_REQ(f, NULL, NULL, NULL));
        fclose(f);
        X509_set_version(crt, X509_VERSION_3);
        ASN1_INTEGER_set(X509_get_serialNumber(crt), 9);
        ASN1_TIME_set(X509_getm_notBefore(crt), LATER);
        ASN1_TIME_set(X509_getm_notAfter(crt), LATER + YEAR);
        X509_set_issuer_name(crt, X509_get_subject_name(ca));
        X509_set_subject_name(crt, X509_REQ_get_subject_name(request));
        if (cn)
                X509_NAME_add_entry_by_txt(X509_get_subject_name(crt), "CN", MBSTRING_ASC,
                                           (const unsigned char *)cn, -1, -1, 0);
        X509_set_pubkey(crt, X509_REQ_get0_pubkey(request));
        assert_true(X509_sign(crt, key, EVP_sha256()) > 0);
        write_cert(state, crt_file, crt);
        X509_REQ_free(request);
        X509_free(crt);
        X509_free(ca);
        EVP_PKEY_free(key);
}

static time_t end_of(const struct pki_params *p, const char *name) {
        struct pki_leaf leaf;

        for (size_t i = 0; pki_leaf_at(p, i, &leaf, NULL) == 1; i++)
                if (!strcmp(leaf.name, name))
                        return leaf.ends;
        return 0;
}

static void test_a_request_is_written_once(void **state) {
        struct pki_params p = made(*state);
        char path[PATH_MAX], *before = slurp(*state, CERT_DIR "/apiserver.crt"), *after, *csr, *same;
        struct pki_error e;

        assert_int_equal(renew(&p, "apiserver", &e), PKI_RENEW_REQUESTED);
        assert_int_equal(pki_renew_request(&p, "apiserver", path), 0);
        assert_string_equal(path, CERT_DIR "/apiserver.csr");
        csr = slurp(*state, path);
        /* The certificate was written a second ago or earlier, as in life. */
        assert_int_equal(utime(tmp_path(*state, CERT_DIR "/apiserver.crt", path), &(struct utimbuf){ 1, 1 }),
                         0);
        assert_int_equal(renew(&p, "apiserver", &e), PKI_RENEW_REQUESTED);
        same = slurp(*state, CERT_DIR "/apiserver.csr");
        assert_string_equal(csr, same); /* it may be on its way */
        after = slurp(*state, CERT_DIR "/apiserver.crt");
        assert_string_equal(before, after);
        assert_int_equal(renew(&p, "etcd-peer", &e), PKI_RENEW_DONE); /* that CA's key is here */
        free(before);
        free(after);
        free(csr);
        free(same);
}

static void test_the_answer_goes_into_the_kubeconfig(void **state) {
        struct pki_params p = made(*state);
        struct pki_error e;

        assert_int_equal(renew(&p, "admin.conf", &e), PKI_RENEW_REQUESTED);
        sign(*state, ADMIN ".csr", ADMIN ".crt", AWAY, NULL);
        assert_int_equal(renew(&p, "admin.conf", &e), PKI_RENEW_DONE);
        assert_int_equal(end_of(&p, "admin.conf"), LATER + YEAR);
}

static void test_answers_that_are_none(void **state) {
        struct pki_params p = made(*state);
        char *before = slurp(*state, ADMIN), *after;
        struct pki_error e;

        assert_int_equal(renew(&p, "admin.conf", &e), PKI_RENEW_REQUESTED);
        sign(*state, ADMIN ".csr", ADMIN ".crt", CERT_DIR "/etcd/ca.key", NULL);
        assert_int_equal(renew(&p, "admin.conf", &e), -EINVAL);
        assert_true(ends_with(e.file, ADMIN ".crt"));
        assert_non_null(strstr(e.reason, "was not signed by "));
        sign(*state, ADMIN ".csr", ADMIN ".crt", AWAY, "somebody else");
        assert_int_equal(renew(&p, "admin.conf", &e), -EINVAL);
        assert_non_null(strstr(e.reason, "subject differs from the subject in "));
        after = slurp(*state, ADMIN);
        assert_string_equal(before, after);
        free(before);
        free(after);
}

static void test_shorter_lifetime_from_a_new_ca(void **state) {
        struct pki_params p = fixture_params(*state);
        CLEANUP(versions_done) struct versions v = { 0 };
        struct fixture_log log;
        struct pki_error e;

        p.leaf_s = 3 * YEAR;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        p.now = LATER;
        assert_int_equal(pki_authority_current(&p, PKI_KIND_CLUSTER, true, &v.old, &e), 0);
        assert_int_equal(pki_authority_generate(&p, PKI_KIND_CLUSTER, &v.old, &v.new, &e), 0);
        put(*state, AWAY, v.new.key, 0600);
        free(TAKE_PTR(v.old.key));
        free(TAKE_PTR(v.new.key));
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/ca.key", e.file)), 0);
        assert_int_equal(pki_authority_store(&p, &v.old, &e) | pki_authority_store(&p, &v.new, &e), 0);
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_int_equal(renew(&p, "admin.conf", &e), PKI_RENEW_REQUESTED);
        sign(*state, ADMIN ".csr", ADMIN ".crt", AWAY, NULL);
        assert_int_equal(renew(&p, "admin.conf", &e), PKI_RENEW_DONE);
        assert_int_equal(end_of(&p, "admin.conf"), LATER + YEAR);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_request_is_written_once),
                tmp_test(test_the_answer_goes_into_the_kubeconfig),
                tmp_test(test_answers_that_are_none),
                tmp_test(test_shorter_lifetime_from_a_new_ca),
        };

        return cmocka_run_group_tests_name("pki_renew_external", tests, NULL, NULL);
}
