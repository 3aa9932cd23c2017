#include "pki/signer.h"
#include "pki/trust.h"

bool pki_signed_by(X509 *crt, X509 *ca) {
        bool yes = X509_check_issued(ca, crt) == X509_V_OK && X509_verify(crt, X509_get0_pubkey(ca)) == 1;

        ERR_clear_error();
        return yes;
}

/* Extracts NAME from a common name such as "NAME@1734807600", which the kubelet uses in its self-signed
 * certificate. With the ending "-ca", extracts it from "NAME-ca@...". */
static bool common_name(const X509_NAME *name, const char *ending, char out[256]) {
        int n = X509_NAME_get_text_by_NID(name, NID_commonName, out, 256);
        char *at = n > 0 ? strrchr(out, '@') : NULL;
        size_t len = strlen(ending);

        if (!at || !at[1] || at[1 + strspn(at + 1, "0123456789")] || (size_t)(at - out) <= len ||
            memcmp(at - len, ending, len) != 0)
                return false;
        at[-(ptrdiff_t)len] = '\0';
        return true;
}

bool pki_signed_by_kubelet(X509 *crt) {
        char subject[256], issuer[256];

        return common_name(X509_get_subject_name(crt), "", subject) &&
               common_name(X509_get_issuer_name(crt), "-ca", issuer) && strcmp(subject, issuer) == 0;
}

bool pki_has_foreign_issuer(const struct pki_params *p, const struct pki_row *row, X509 *crt) {
        const struct pki_row *signer = row->signer ? pki_row_find(row->signer) : row;
        char path[PATH_MAX];

        if (pki_row_path(signer, p, "key", path) < 0 || access(path, F_OK) < 0)
                return true;
        if (!row->signer || !crt || (row->dir == PKI_KUBELETS_DIR && pki_signed_by_kubelet(crt)))
                return false;
        return pki_row_path(signer, p, "crt", path) < 0 || !pki_trust_issued(path, crt);
}
