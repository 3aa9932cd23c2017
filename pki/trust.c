#include "pki/trust.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/cert.h"
#include "pki/key.h"
#include "pki/pair.h"
#include "pki/signer.h"
#include <errno.h>
#include <openssl/pem.h>

enum { MAX_CERTIFICATES = 32 };

struct bundle {
        X509 *v[MAX_CERTIFICATES];
        size_t n;
};

static void bundle_done(struct bundle *b) {
        while (b->n > 0)
                X509_free(b->v[--b->n]);
}

/* Parses a bundle. Returns -EFBIG instead of a partial result, so that a replacement never drops a CA. */
static int bundle_parse(const char *pem, struct bundle *b) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new_mem_buf(pem, -1);

        if (!bio)
                return -ENOMEM;
        for (; b->n < MAX_CERTIFICATES; b->n++)
                if (!(b->v[b->n] = PEM_read_bio_X509(bio, NULL, NULL, NULL)))
                        break;
        ERR_clear_error();
        return b->n == MAX_CERTIFICATES ? -EFBIG : 0;
}

static int bundle_load(const char *path, struct bundle *b) {
        CLEANUP(freep) char *text = NULL;
        int r = file_read(path, PKI_MAX_FILE, &text, NULL);

        if (r < 0)
                return r;
        if ((r = bundle_parse(text, b)) < 0)
                return r;
        return b->n > 0 ? 0 : -EINVAL;
}

static bool has_same_key(const X509 *a, const X509 *b) {
        return pki_result(EVP_PKEY_eq(X509_get0_pubkey(a), X509_get0_pubkey(b)) == 1, -EINVAL) == 0;
}

static bool is_related(const X509 *a, const X509 *b) {
        return pki_cert_same_subject(a, b) || has_same_key(a, b);
}

/* Returns true if `a` has the same key as `b` and does not expire earlier. The operator may have updated a
 * copy before ca.crt, and that must not be undone. */
static bool supersedes(const X509 *a, const X509 *b) {
        return has_same_key(a, b) && ASN1_TIME_compare(X509_get0_notAfter(a), X509_get0_notAfter(b)) >= 0;
}

static bool contains(const struct bundle *b, const X509 *crt, bool (*matches)(const X509 *, const X509 *)) {
        for (size_t i = 0; i < b->n; i++)
                if (matches(b->v[i], crt))
                        return true;
        return false;
}

bool pki_trust_issued(const char *ca_path, X509 *crt) {
        CLEANUP(bundle_done) struct bundle ca = { 0 };

        (void)bundle_load(ca_path, &ca);
        for (size_t i = 0; i < ca.n; i++)
                if (pki_signed_by(crt, ca.v[i]) &&
                    (pki_cert_same_subject(ca.v[i], ca.v[0]) || authority_is_in_keyring(ca_path, ca.v[i])))
                        return true;
        return false;
}

static enum pki_trust_state compare(const struct bundle *ca, const struct bundle *copy) {
        if (!contains(copy, ca->v[0], is_related))
                return PKI_TRUST_CURRENT;
        for (size_t i = 0; i < ca->n; i++)
                if (!contains(copy, ca->v[i], supersedes))
                        return i == 0 ? PKI_TRUST_OUTDATED : PKI_TRUST_INCOMPLETE;
        return PKI_TRUST_CURRENT;
}

/* Merges ca.crt and the copy. A CA with another key is kept even if it has the same subject, because
 * servers may still use it during a rotation. */
static int merge(const struct bundle *ca, const struct bundle *copy, char **ret) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        bool ok = bio != NULL;

        for (size_t i = 0; ok && i < ca->n; i++)
                ok = PEM_write_bio_X509(bio, ca->v[i]) == 1;
        for (size_t i = 0; ok && i < copy->n; i++)
                ok = contains(ca, copy->v[i], supersedes) || PEM_write_bio_X509(bio, copy->v[i]) == 1;
        if (ok)
                return pki_bio_text(bio, ret);
        return pki_result(false, -ENOMEM);
}

int pki_trust_read(const char *ca_path, char **ret_pem) {
        CLEANUP(bundle_done) struct bundle ca = { 0 };
        int r = bundle_load(ca_path, &ca);

        if (r < 0)
                return r;
        return merge(&ca, &(struct bundle){ 0 }, ret_pem);
}

int pki_trust_replace(const char *copy_pem, const char *wanted_pem, const char *known_pem, char **ret_pem) {
        CLEANUP(bundle_done) struct bundle copy = { 0 }, wanted = { 0 }, known = { 0 };
        struct bundle others = { 0 }; /* borrowed from `copy` */
        size_t in_place = 0;
        int r;

        if ((r = bundle_parse(copy_pem, &copy)) < 0 || (r = bundle_parse(wanted_pem, &wanted)) < 0 ||
            (r = bundle_parse(known_pem, &known)) < 0)
                return r == -EFBIG ? 0 : r;
        for (size_t i = 0; i < copy.n; i++)
                if (!contains(&known, copy.v[i], has_same_key))
                        others.v[others.n++] = copy.v[i];
                else if (i < wanted.n && X509_cmp(copy.v[i], wanted.v[i]) == 0)
                        in_place++;
        if (others.n == copy.n || (in_place == wanted.n && in_place + others.n == copy.n))
                return 0;
        if ((r = merge(&wanted, &others, ret_pem)) < 0)
                return r;
        return 1;
}

int pki_trust_compare(const char *ca_path, const char *copy_pem, char **ret_pem) {
        CLEANUP(bundle_done) struct bundle ca = { 0 }, copy = { 0 };
        enum pki_trust_state state;
        int r;

        if ((r = bundle_load(ca_path, &ca)) < 0 || (r = bundle_parse(copy_pem, &copy)) < 0)
                return r == -EFBIG ? PKI_TRUST_CURRENT : r; /* a system's trust store is not a copy */
        state = compare(&ca, &copy);
        if (state != PKI_TRUST_CURRENT && ret_pem) {
                if ((r = merge(&ca, &copy, ret_pem)) < 0)
                        return r;
        }
        return (int)state;
}
