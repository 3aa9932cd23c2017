/* The successor of a CA or of the service account key. */
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/cert.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/pair.h"
#include "pki/signer.h"
#include "pki/table.h"
#include <errno.h>
#include <openssl/rand.h>

#define HAVE_IT_ISSUED "have a new certificate issued, and give it with --cert"

static int open_pair(const struct pki_authority *a, struct pki_pair *ret, struct pki_error *e) {
        if (pki_cert_from_pem(a->public, strlen(a->public), &ret->crt) < 0 ||
            (a->key && pki_key_from_pem(a->key, strlen(a->key), &ret->key) < 0))
                return pki_fail_crypto(e, NULL, "read the CA");
        return 0;
}

/* `pair` has no certificate for a service account key. */
static int close_pair(const struct pki_pair *pair, const char *cross, struct pki_authority *ret,
                      struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority raw = { 0 };

        if (pki_pair_public_to_pem(pair, &raw.public) < 0 ||
            (pair->key && pki_key_to_pem(pair->key, &raw.key) < 0) ||
            pki_authority_parse(raw.public, raw.key, cross, ret) < 0)
                return pki_fail_crypto(e, NULL, "encode the new key");
        return 0;
}

/* ---- the cross certificate ---- */

/* With one subject for both CAs, several TLS libraries fail to build the chain. */
static bool can_cross_sign(const struct pki_pair *old, const X509 *new, time_t now) {
        return old->key && X509_get_pathlen(old->crt) != 0 && !pki_cert_expired(old->crt, now) &&
               !pki_cert_same_subject(old->crt, new);
}

static int cross_sign(const struct pki_pair *old, X509 *new, time_t now, char **ret, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *cross = NULL;

        if (!can_cross_sign(old, new, now))
                return 0;
        if (pki_cert_reissue(new, old->crt, old->key, X509_get0_notAfter(old->crt), &cross) < 0 ||
            pki_cert_to_pem(cross, ret) < 0)
                return pki_fail_crypto(e, NULL, "issue the cross certificate");
        return 0;
}

/* ---- a new key ---- */

/* The name has no "@", because that marks a kubelet's own CA (pki/signer.h). */
static bool make_name(enum pki_kind kind, time_t now, char *out, size_t size) {
        char day[16];
        uint16_t tag;
        struct tm tm;

        return gmtime_r(&now, &tm) && strftime(day, sizeof day, "%Y%m%d", &tm) > 0 &&
               RAND_bytes((unsigned char *)&tag, sizeof tag) == 1 &&
               snprintf(out, size, "%s-%s-%04x", pki_row_find(pki_kind_row(kind))->cn, day, tag) < (int)size;
}

/* The new CA is as old as the old one, because its leaves copy that time. A machine whose clock is behind
 * then accepts them. */
static int issue_ca(const struct pki_params *p, enum pki_kind kind, const X509 *old, struct pki_pair *new,
                    struct pki_error *e) {
        char name[64];
        const struct pki_spec spec = { .cn = name, .ca = true, .valid_s = p->ca_s };

        if (!make_name(kind, p->now, name, sizeof name) ||
            pki_cert_issue(&spec, new->key, NULL, new->key, p->now, &new->crt) < 0 ||
            X509_set1_notBefore(new->crt, X509_get0_notBefore(old)) != 1 ||
            X509_sign(new->crt, new->key, pki_cert_digest(new->key)) == 0)
                return pki_fail_crypto(e, NULL, "issue the CA certificate");
        return 0;
}

static int fail_external(const struct pki_params *p, enum pki_kind kind, struct pki_error *e) {
        struct authority_files files;
        int r = authority_files(p, kind, &files, e);

        if (r < 0)
                return r;
        return pki_fail(e, -EREMOTE, files.key, HAVE_IT_ISSUED, "the file is missing, so the %s is external",
                        pki_kind_title(kind));
}

/* A self-signed successor would silently take the cluster out of the operator's PKI. */
static int check_self_signed(enum pki_kind kind, X509 *ca, const char *remedy, struct pki_error *e) {
        if (pki_result(X509_self_signed(ca, 0) == 1, -EREMOTE) == 0)
                return 0;
        return pki_fail(e, -EREMOTE, NULL, remedy, "another CA has signed the %s", pki_kind_title(kind));
}

static int succeed_ca(const struct pki_params *p, enum pki_kind kind, const struct pki_authority *old,
                      struct pki_pair *new, char **ret_cross, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair before = { 0 };
        int r;

        if ((r = open_pair(old, &before, e)) < 0 ||
            (r = check_self_signed(kind, before.crt, HAVE_IT_ISSUED " and --key", e)) < 0 ||
            (r = issue_ca(p, kind, before.crt, new, e)) < 0)
                return r;
        return cross_sign(&before, new->crt, p->now, ret_cross, e);
}

int pki_authority_generate(const struct pki_params *p, enum pki_kind kind, const struct pki_authority *old,
                           struct pki_authority *ret, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair new = { 0 };
        CLEANUP(freep) char *cross = NULL;
        EVP_PKEY **keys[] = { &new.key };
        int r;

        if (!old->key)
                return fail_external(p, kind, e);
        if (pki_keys_generate(p->alg, keys, 1) < 0)
                return pki_fail_crypto(e, NULL, "generate a key");
        if (kind != PKI_KIND_SERVICE_ACCOUNT) {
                if ((r = succeed_ca(p, kind, old, &new, &cross, e)) < 0)
                        return r;
        }
        return close_pair(&new, cross, ret, e);
}

/* ---- the same key ---- */

int pki_authority_extend(const struct pki_params *p, enum pki_kind kind, const struct pki_authority *old,
                         struct pki_authority *ret, struct pki_error *e) {
        CLEANUP(ASN1_TIME_freep)
        ASN1_TIME *end = ASN1_TIME_set(NULL, p->now + (time_t)(p->ca_s ? p->ca_s : PKI_CA_S));
        CLEANUP(pki_pair_done) struct pki_pair before = { 0 }, new = { 0 };
        int r;

        if (!old->key)
                return fail_external(p, kind, e);
        if ((r = open_pair(old, &before, e)) < 0 ||
            (r = check_self_signed(kind, before.crt, HAVE_IT_ISSUED, e)) < 0)
                return r;
        if (end && ASN1_TIME_compare(end, X509_get0_notAfter(before.crt)) < 0)
                return pki_fail(e, -EINVAL, NULL, "leave this CA out",
                                "a new certificate would expire before the current %s", pki_kind_title(kind));
        if (!end || pki_cert_reissue(before.crt, NULL, before.key, end, &new.crt) < 0)
                return pki_fail_crypto(e, NULL, "issue the CA certificate");
        new.key = TAKE_PTR(before.key);
        return close_pair(&new, old->cross, ret, e);
}

/* ---- the operator's CA ---- */

static int load_given(const struct pki_params *p, const char *crt_path, const char *key_path,
                      struct pki_pair *ret, struct pki_error *e) {
        const struct pki_spec spec = { .cn = "", .ca = true };
        int r;

        if ((r = pki_load_cert(crt_path, &ret->crt, e)) < 0 ||
            (r = pki_cert_check(
                     &(struct pki_check){ .path = crt_path, .crt = ret->crt, .spec = &spec, .now = p->now },
                     e)) < 0) {
                if (e)
                        *e->remedy = '\0'; /* it is about the cluster's own files */
                return r;
        }
        if (!key_path)
                return 0;
        if ((r = pki_load_key(key_path, PKI_ANY_MODE, &ret->key, e)) < 0)
                return r;
        return pki_check_key_fits(ret->crt, ret->key, crt_path, key_path, e);
}

/* The existing leaves refer to their CA by its subject and key identifier. */
static int check_extension(const char *path, X509 *old, X509 *new, struct pki_error *e) {
        const ASN1_OCTET_STRING *before = X509_get0_subject_key_id(old),
                                *after = X509_get0_subject_key_id(new);

        if (X509_cmp(old, new) == 0)
                return pki_fail(e, -EINVAL, path, NULL, "the cluster already uses this certificate");
        if (ASN1_TIME_compare(X509_get0_notAfter(new), X509_get0_notAfter(old)) < 0)
                return pki_fail(e, -EINVAL, path, "have it issued with a longer lifetime",
                                "the certificate expires before the current one");
        if (pki_cert_same_subject(old, new) &&
            (!before || (after && ASN1_OCTET_STRING_cmp(before, after) == 0)))
                return 0;
        return pki_fail(e, -EINVAL, path, "have it issued with the same subject and subject key identifier",
                        "the certificate has the key of the current CA, but clients would not accept it for "
                        "the existing certificates");
}

/* The key ring has one cross certificate for each CA, and masters that have the CA do not fetch it again. */
static int check_unused(const struct pki_params *p, const char *path, X509 *old, const X509 *new,
                        struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority stored = { 0 };
        CLEANUP(X509_freep) X509 *cross = NULL;
        struct pki_id id;

        if (authority_id_of(new, &id) < 0 || pki_authority_load(p, id, &stored, NULL) < 0)
                return 0;
        if (stored.cross)
                (void)pki_cert_from_pem(stored.cross, strlen(stored.cross), &cross);
        if (cross && pki_signed_by(cross, old))
                return 0;
        return pki_fail(e, -EINVAL, path, "use a new CA", "the cluster has used this CA before");
}

int pki_authority_import(const struct pki_params *p, const char *crt_path, const char *key_path,
                         const struct pki_authority *old, struct pki_authority *ret, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair before = { 0 }, new = { 0 };
        CLEANUP(freep) char *cross = NULL;
        int r;

        if ((r = open_pair(old, &before, e)) < 0 || (r = load_given(p, crt_path, key_path, &new, e)) < 0)
                return r;
        if (pki_result(EVP_PKEY_eq(X509_get0_pubkey(before.crt), X509_get0_pubkey(new.crt)) == 1, -1) == 0) {
                EVP_PKEY_free(new.key);
                new.key = TAKE_PTR(before.key);
                if ((r = check_extension(crt_path, before.crt, new.crt, e)) < 0 ||
                    (r = close_pair(&new, old->cross, ret, e)) < 0)
                        return r;
                return 1;
        }
        if (!before.key != !new.key)
                return pki_fail(e, -EINVAL, crt_path, before.key ? "add --key" : "omit --key",
                                "the current CA is %s, and a rotation cannot change that",
                                before.key ? "not external" : "external");
        if ((r = cross_sign(&before, new.crt, p->now, &cross, e)) < 0)
                return r;
        if (cross) {
                if ((r = check_unused(p, crt_path, before.crt, new.crt, e)) < 0)
                        return r;
        }
        return close_pair(&new, cross, ret, e);
}
