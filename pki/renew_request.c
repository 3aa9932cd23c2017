/* Renewal with an external CA: writing a leaf's CSR, and installing the signed certificate. */
#include "pki/cert.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/renew_priv.h"
#include "pki/signer.h"
#include <errno.h>

/* During a rotation, the new CA may grant a shorter lifetime than the old certificate has left. */
static bool is_better(const struct renewal *renewal, X509 *crt) {
        return ASN1_TIME_compare(X509_get0_notAfter(crt), X509_get0_notAfter(renewal->pair.crt)) > 0 ||
               (pki_signed_by(crt, renewal->ca.pair.crt) &&
                !pki_signed_by(renewal->pair.crt, renewal->ca.pair.crt) &&
                !pki_cert_expired(crt, renewal->run.p->now));
}

/* Installs a kubeconfig's signed certificate from NAME.conf.crt if it is better than the current one. That
 * file remains after it has been used. The operator installs the certificate of a pair directly. */
static int install_signed(struct renewal *renewal, struct pki_error *e) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(X509_freep) X509 *crt = NULL;
        char path[PATH_MAX];

        if (renewal->row->dir != PKI_KUBE_DIR)
                return PKI_RENEW_KEPT;
        if (pki_row_path(renewal->row, renewal->run.p, "conf.crt", path) < 0 ||
            pki_load_cert(path, &crt, NULL) < 0)
                return PKI_RENEW_KEPT;
        if (EVP_PKEY_eq(X509_get0_pubkey(crt), renewal->pair.key) != 1 || !is_better(renewal, crt))
                return PKI_RENEW_KEPT;
        if (!pki_signed_by(crt, renewal->ca.pair.crt))
                return pki_fail(e, -EINVAL, path, "have that CA sign the CSR",
                                "the certificate was not signed by %s", renewal->ca.pair.crt_path);
        if (!pki_cert_same_subject(crt, renewal->pair.crt))
                return pki_fail(e, -EINVAL, path, "have the CA use the subject of the CSR",
                                "the certificate's subject differs from the subject in %s", renewal->path);
        return renewal_put_conf(renewal, &key, &crt, e);
}

static int request_path(const struct pki_row *row, const struct pki_params *p, char out[PATH_MAX]) {
        return pki_row_path(row, p, row->dir == PKI_KUBE_DIR ? "conf.csr" : "csr", out);
}

int pki_renew_request(const struct pki_params *p, const char *name, char out[PATH_MAX]) {
        const struct pki_row *row = renewal_row(name);
        struct pki_params here = *p;

        here.root = "";
        if (!row)
                return -ENOENT;
        return request_path(row, &here, out);
}

/* A CSR that is newer than the certificate is kept if it is still correct, because the CA may be
 * processing it. */
int renewal_request(struct renewal *renewal, struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;
        struct pki_spec spec;
        char path[PATH_MAX];
        struct stat st;
        int r = install_signed(renewal, e);

        if (renewal->pair.new_key)
                return pki_fail(e, -EINVAL, renewal->pair.key_path,
                                "remove the key and its certificate, then run `triarch certs generate-csr` "
                                "to create a new key",
                                "the key file is missing or empty");
        if (r != PKI_RENEW_KEPT)
                return r;
        if ((r = renewal_specify(renewal, &spec, e)) < 0)
                return r;
        if (request_path(renewal->row, renewal->run.p, path) < 0)
                return pki_fail(e, -ENAMETOOLONG, renewal->path, NULL, "the path is too long");
        if (stat(path, &st) == 0 && st.st_mtim.tv_sec > renewal->st.st_mtim.tv_sec &&
            pki_csr_covers(path, &spec, renewal->pair.key))
                return PKI_RENEW_REQUESTED;
        if (pki_csr_to_pem(&spec, renewal->pair.key, &pem) < 0)
                return pki_fail_crypto(e, path, "encode a CSR");
        if ((r = pki_put(path, 0644, (gid_t)-1, pem, true, e)) < 0)
                return r;
        return PKI_RENEW_REQUESTED;
}
