/* Which states of kubelet.crt and kubelet.key count as an interrupted write of the kubelet. */
#include "pki/kubelet_pair.h"
#include "tests/unit/tree_file.h"

#define KEY "-----BEGIN RSA PRIVATE KEY-----\nAAAA\n-----END RSA PRIVATE KEY-----\n"

/* Returns a certificate with these common names, which the caller frees. */
static char *certificate(const char *subject, const char *issuer) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        CLEANUP(X509_freep) X509 *crt = X509_new();
        char *text;

        X509_NAME_add_entry_by_txt(X509_get_subject_name(crt), "CN", MBSTRING_ASC,
                                   (const unsigned char *)subject, -1, -1, 0);
        X509_NAME_add_entry_by_txt(X509_get_issuer_name(crt), "CN", MBSTRING_ASC,
                                   (const unsigned char *)issuer, -1, -1, 0);
        X509_gmtime_adj(X509_getm_notBefore(crt), 0);
        X509_gmtime_adj(X509_getm_notAfter(crt), 1);
        X509_set_pubkey(crt, key);
        assert_true(X509_sign(crt, key, EVP_sha256()) > 0);
        assert_int_equal(pki_cert_to_pem(crt, &text), 0);
        return text;
}

/* NULL stands for a missing file. */
static bool is_partial(void *root, const char *crt, const char *key) {
        struct pki_error e;

        assert_int_equal(pki_kubelet_pair_remove(root, &e), 0);
        if (crt)
                tree_put(root, PKI_KUBELET_CRT, crt);
        if (key)
                tree_put(root, PKI_KUBELET_KEY, key);
        return pki_kubelet_pair_is_partial(root);
}

static void test_each_interruption_counts(void **state) {
        CLEANUP(freep) char *own = certificate("n1@1", "n1-ca@1");
        char key[] = KEY;

        assert_false(is_partial(*state, NULL, NULL));
        assert_false(is_partial(*state, own, KEY));
        assert_true(is_partial(*state, own, NULL));
        assert_true(is_partial(*state, NULL, ""));
        assert_true(is_partial(*state, "", ""));
        for (int n = (int)strlen(KEY) - 2; n >= 0; n -= 5) {
                key[n] = '\0';
                assert_true(is_partial(*state, own, key));
        }
        own[100] = '\0';
        assert_true(is_partial(*state, own, NULL));
}

static void test_files_of_the_operator_never_count(void **state) {
        CLEANUP(freep) char *issued = certificate("n1", "company");
        char path[PATH_MAX];

        assert_false(is_partial(*state, issued, NULL));
        assert_false(is_partial(*state, issued, ""));
        assert_false(is_partial(*state, NULL, KEY));
        assert_false(is_partial(*state, "another format", ""));
        assert_false(is_partial(*state, NULL, NULL));
        tree_put(*state, PKI_KUBELET_DIR "/empty", "");
        assert_int_equal(symlink("empty", tmp_path(*state, PKI_KUBELET_KEY, path)), 0);
        assert_false(pki_kubelet_pair_is_partial(*state));
        tree_put(*state, PKI_KUBELET_CRT, "");
        assert_false(pki_kubelet_pair_is_partial(*state));
}

static void test_a_complete_key_is_kept(void **state) {
        static const char *const copies[] = { PKI_KUBELET_KEY ".saved-1", PKI_KUBELET_KEY ".saved-2" };

        for (size_t i = 0; i < ARRAY_SIZE(copies); i++) {
                CLEANUP(freep) char *text = NULL;
                struct pki_error e;
                char path[PATH_MAX];

                assert_true(is_partial(*state, "", KEY));
                assert_int_equal(pki_kubelet_pair_remove(*state, &e), 0);
                snprintf(path, sizeof path, "%s%s", (const char *)*state, copies[i]);
                assert_int_equal(file_read(path, sizeof KEY, &text, NULL), 0);
                assert_string_equal(text, KEY);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_each_interruption_counts),
                tmp_test(test_a_complete_key_is_kept),
                tmp_test(test_files_of_the_operator_never_count),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
