#include "pki/leaf.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/cert.h"
#include "pki/check.h"
#include "pki/credential.h"
#include "pki/fail.h"
#include "pki/kubelet.h"
#include "pki/signer.h"
#include "pki/table.h"
#include "pki/trust.h"
#include <errno.h>

static bool has_outdated_ca(const struct pki_params *p, const struct pki_row *row,
                            const struct pki_credential *c) {
        char path[PATH_MAX];

        return c->ca_pem && pki_row_path(pki_row_find(row->signer), p, "crt", path) == 0 &&
               pki_trust_issued(path, c->pair.crt) &&
               pki_trust_compare(path, c->ca_pem, NULL) == PKI_TRUST_OUTDATED;
}

static int load_conf(const struct pki_params *p, const struct pki_row *row, const char *path,
                     struct pki_leaf *leaf, X509 **ret, struct pki_error *e) {
        CLEANUP(pki_credential_done) struct pki_credential c = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        size_t n;
        int r = file_read(path, PKI_MAX_FILE, &text, &n);

        if (r < 0)
                return r == -ENOENT ? r : pki_fail_errno(e, r, path, "read");
        if ((r = pki_credential_load(p, row, text, n, &c, e)) < 0)
                return r;
        snprintf(leaf->path, sizeof leaf->path, "%s",
                 c.pair.crt ? c.pair.crt_path + strlen(p->root) : PKI_KUBELET_CURRENT);
        if (!c.pair.crt)
                return -ENOENT;
        leaf->unfit = !pki_credential_is_usable(&c);
        leaf->outdated_ca = has_outdated_ca(p, row, &c);
        *ret = TAKE_PTR(c.pair.crt);
        return 0;
}

/* Returns the i-th row. With an external etcd, the API server's client certificate for it follows the rows
 * of the table, because it can expire unnoticed like any other. */
static const struct pki_row *row_at(const struct pki_params *p, size_t i, bool *ret_foreign) {
        *ret_foreign = false;
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->form != PKI_KEYS && pki_row_needed(row, p) && i-- == 0)
                        return row;
        *ret_foreign = i == 0 && p->external_etcd && p->etcd_crt && *p->etcd_crt;
        return *ret_foreign ? pki_row_find("apiserver-etcd-client") : NULL;
}

/* Returns true and sets `path` if the kubelet rotates its serving certificate. With serverTLSBootstrap,
 * the cluster signs that certificate, and it has a symlink like the client certificate. The directory of
 * the symlink's target is ignored, because it would lead outside of --root. */
static bool is_rotated(const struct pki_params *p, const struct pki_row *row, char path[PATH_MAX]) {
        char link[PATH_MAX], target[PATH_MAX];
        const char *base;
        ssize_t n;

        if (row->dir != PKI_KUBELETS_DIR ||
            snprintf(link, sizeof link, "%s" PKI_KUBELET_SERVER, p->root) >= (int)sizeof link)
                return false;
        if ((n = readlink(link, target, sizeof target - 1)) <= 0)
                return false;
        target[n] = '\0';
        base = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;
        if (snprintf(link, sizeof link, "%s" PKI_KUBELET_DIR "/%s", p->root, base) >= (int)sizeof link)
                return false;
        memcpy(path, link, sizeof link);
        return true;
}

/* Returns true if the key is missing, is empty (kubeadm was killed while writing it), or belongs to
 * another certificate. Returns false if the caller may not read the key, and for a CA, whose key may be
 * external. */
static bool has_wrong_key(const struct pki_params *p, const struct pki_row *row, const X509 *crt) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        char path[PATH_MAX];

        if (row->form != PKI_PAIR || !row->signer || pki_row_path(row, p, "key", path) < 0 ||
            (access(path, R_OK) < 0 && errno != ENOENT))
                return false;
        return pki_load_key(path, PKI_ANY_MODE, &key, NULL) < 0 ||
               EVP_PKEY_eq(X509_get0_pubkey(crt), key) != 1;
}

/* Until a rotation is finished, clients may depend on either CA in the file. */
static time_t earliest_end(const struct pki_params *p, const char *ca_path, time_t first) {
        CLEANUP(X509_freep) X509 *other = NULL;
        CLEANUP(freep) char *text = NULL;
        const char *pem;
        time_t end;

        if (authority_read(ca_path, &text, NULL) < 0 || !text)
                return first;
        if (!(pem = authority_next_block(text)))
                return first;
        if (pki_cert_from_pem(pem, strlen(pem), &other) < 0 || !authority_is_in_keyring(ca_path, other) ||
            !pki_cert_time(X509_get0_notAfter(other), &end))
                return first;
        return end < first && end > p->now ? end : first;
}

int pki_leaf_at(const struct pki_params *p, size_t i, struct pki_leaf *ret, struct pki_error *e) {
        bool foreign, rotated;
        const struct pki_row *row = row_at(p, i, &foreign);
        CLEANUP(X509_freep) X509 *crt = NULL;
        char path[PATH_MAX];
        int r;

        *ret = (struct pki_leaf){ .missing = true };
        if (!row)
                return 0;
        ret->signer = row->signer;
        pki_row_title(row, ret->name);
        if (pki_row_path(row, p, pki_row_crt(row), path) < 0)
                return pki_fail(e, -ENAMETOOLONG, p->root, NULL, "the path is too long");
        if (foreign && snprintf(path, sizeof path, "%s%s", p->root, p->etcd_crt) >= (int)sizeof path)
                return pki_fail(e, -ENAMETOOLONG, p->etcd_crt, NULL, "the path is too long");
        rotated = is_rotated(p, row, path);
        snprintf(ret->path, sizeof ret->path, "%s", path + strlen(p->root));
        if (row->dir == PKI_KUBE_DIR)
                r = load_conf(p, row, path, ret, &crt, e);
        else
                r = pki_load_cert(path, &crt, e);
        ret->rotated = rotated;
        ret->external = foreign || rotated || pki_has_foreign_issuer(p, row, crt);
        ret->optional = r == -ENOENT && row->flags & PKI_OPTIONAL;
        if (r < 0)
                return r == -ENOENT ? 1 : r;
        if (!pki_cert_time(X509_get0_notBefore(crt), &ret->begins) ||
            !pki_cert_time(X509_get0_notAfter(crt), &ret->ends))
                return pki_fail(e, -EINVAL, path, NULL, "failed to parse the certificate's validity period");
        if (!row->signer)
                ret->ends = earliest_end(p, path, ret->ends);
        if (X509_digest(crt, EVP_sha256(), ret->hash, NULL) != 1)
                return pki_fail_crypto(e, path, "hash a certificate");
        ret->unfit |= !foreign && !rotated && has_wrong_key(p, row, crt);
        ret->missing = false;
        return 1;
}

int pki_leaf_named(const struct pki_params *p, const char *name, struct pki_leaf *ret) {
        const struct pki_row *row;
        char title[PKI_TITLE_SIZE];
        bool foreign;
        size_t i = 0;

        for (; (row = row_at(p, i, &foreign)); i++) {
                pki_row_title(row, title);
                if (strcmp(title, name) == 0)
                        break;
        }
        return pki_leaf_at(p, i, ret, NULL);
}
