#include "pki/csr.h"
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/san.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>

static void free_extensions(STACK_OF(X509_EXTENSION) * *list) {
        sk_X509_EXTENSION_pop_free(*list, X509_EXTENSION_free);
}

static bool add_usages(STACK_OF(X509_EXTENSION) * *list, const struct pki_spec *spec) {
        CLEANUP(EXTENDED_KEY_USAGE_freep) EXTENDED_KEY_USAGE *eku = EXTENDED_KEY_USAGE_new();

        if (!eku ||
            ((spec->eku & PKI_EKU_SERVER) && sk_ASN1_OBJECT_push(eku, OBJ_nid2obj(NID_server_auth)) <= 0) ||
            ((spec->eku & PKI_EKU_CLIENT) && sk_ASN1_OBJECT_push(eku, OBJ_nid2obj(NID_client_auth)) <= 0))
                return false;
        return X509V3_add1_i2d(list, NID_ext_key_usage, eku, 0, X509V3_ADD_DEFAULT) == 1;
}

static bool add_extensions(X509_REQ *request, const struct pki_spec *spec) {
        CLEANUP(free_extensions) STACK_OF(X509_EXTENSION) *list = sk_X509_EXTENSION_new_null();

        if (!list)
                return false;
        if (spec->sans && sk_GENERAL_NAME_num(spec->sans) > 0 &&
            X509V3_add1_i2d(&list, NID_subject_alt_name, (void *)spec->sans, 0, X509V3_ADD_DEFAULT) != 1)
                return false;
        return add_usages(&list, spec) && X509_REQ_add_extensions(request, list) == 1;
}

int pki_csr_to_pem(const struct pki_spec *spec, EVP_PKEY *key, char **ret) {
        CLEANUP(X509_NAME_freep) X509_NAME *subject = pki_cert_subject(spec);
        CLEANUP(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());

        if (!subject || !request || !bio || X509_REQ_set_version(request, X509_REQ_VERSION_1) != 1 ||
            X509_REQ_set_subject_name(request, subject) != 1 || X509_REQ_set_pubkey(request, key) != 1 ||
            !add_extensions(request, spec) || X509_REQ_sign(request, key, pki_cert_digest(key)) == 0 ||
            PEM_write_bio_X509_REQ(bio, request) != 1) {
                ERR_clear_error();
                return -ENOMEM;
        }
        return pki_bio_text(bio, ret);
}

int pki_csr_write(const struct pki_run *run, const char *path, const struct pki_spec *spec, EVP_PKEY *key,
                  struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;
        int r;

        if (access(path, F_OK) == 0) {
                pki_report(run, false, path);
                return 0;
        }
        if (pki_csr_to_pem(spec, key, &pem) < 0)
                return pki_fail_crypto(e, path, "encode a CSR");
        if (!run->p->dry_run) {
                if ((r = pki_put(path, 0644, (gid_t)-1, pem, false, e)) < 0)
                        return r;
        }
        pki_report(run, true, path);
        return 0;
}

bool pki_csr_covers(const char *path, const struct pki_spec *spec, const EVP_PKEY *key) {
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *sans = NULL;
        CLEANUP(X509_REQ_freep) X509_REQ *request = NULL;
        CLEANUP(freep) char *text = NULL;
        CLEANUP(BIO_free_allp) BIO *bio = NULL;
        STACK_OF(X509_EXTENSION) * extensions;
        bool covers;

        if (file_read(path, PKI_MAX_FILE, &text, NULL) < 0 || !(bio = BIO_new_mem_buf(text, -1)) ||
            !(request = PEM_read_bio_X509_REQ(bio, NULL, NULL, NULL))) {
                ERR_clear_error();
                return false;
        }
        extensions = X509_REQ_get_extensions(request);
        sans = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
        sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
        covers = EVP_PKEY_eq(X509_REQ_get0_pubkey(request), key) == 1 && pki_san_has_all(sans, spec->sans);
        ERR_clear_error();
        return covers;
}

/* Returns true if the cluster's CA may sign a certificate for this type and size of key. */
static bool key_is_supported(const EVP_PKEY *key) {
        int bits = EVP_PKEY_get_bits(key);
        char group[32];
        size_t n;

        if (EVP_PKEY_is_a(key, "RSA"))
                return bits >= 2048 && bits <= 4096;
        return EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_group_name(key, group, sizeof group, &n) == 1 &&
               (!strcmp(group, SN_X9_62_prime256v1) || !strcmp(group, SN_secp384r1));
}

int pki_csr_parse(const char *pem, X509_REQ **ret, struct pki_error *e) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new_mem_buf(pem, -1);
        CLEANUP(X509_REQ_freep) X509_REQ *request = NULL;
        EVP_PKEY *key;

        if (!bio)
                return pki_fail_crypto(e, NULL, "read a certificate request");
        request = PEM_read_bio_X509_REQ(bio, NULL, NULL, (void *)""); /* never ask for a password */
        key = request ? X509_REQ_get0_pubkey(request) : NULL;
        ERR_clear_error();
        if (!key)
                return pki_fail(e, -EINVAL, NULL, NULL, "failed to parse the certificate request");
        if (!key_is_supported(key))
                return pki_fail(e, -EINVAL, NULL, NULL,
                                "unsupported key in the certificate request: expected RSA with 2048 to 4096 "
                                "bits, or EC P-256 or P-384");
        if (X509_REQ_verify(request, key) != 1) {
                ERR_clear_error();
                return pki_fail(e, -EINVAL, NULL, NULL,
                                "the certificate request is not signed by its own key");
        }
        *ret = TAKE_PTR(request);
        return 0;
}
