/* X.509 certificates: their specification, issuance and PEM encoding. */
#ifndef PKI_CERT_H
#define PKI_CERT_H

#include "pki/ossl.h"
#include "pki/pki.h"

enum { PKI_EKU_SERVER = 1, PKI_EKU_CLIENT = 2 };
enum { PKI_BACKDATE_S = 5 * 60, PKI_LEAF_S = 365 * 86400, PKI_CA_S = 3650 * 86400 };

/* Strings and names are borrowed. */
struct pki_spec {
        const char *cn;
        const char *o;             /* NULL: none */
        const char *former_o;      /* alternative O accepted in an existing certificate; NULL: none */
        const X509_NAME *subject;  /* overrides cn and o unless NULL */
        bool ca;                   /* self-signed; otherwise a leaf */
        bool as_old_as_ca;         /* use the CA's NotBefore, as kubeadm does in kubeconfigs */
        unsigned eku;              /* PKI_EKU_*; 0: omit the extension */
        unsigned valid_s;          /* 0: PKI_LEAF_S, PKI_CA_S */
        const GENERAL_NAMES *sans; /* NULL: none */
};

/* Issues a certificate for `key`; a leaf needs only the public key. `ca` and `ca_key` are the signer, and
 * `ca` is NULL for a self-signed certificate. Returns 0 or -ENOMEM. */
int pki_cert_issue(const struct pki_spec *spec, EVP_PKEY *key, const X509 *ca, EVP_PKEY *ca_key, time_t now,
                   X509 **ret);

/* Issues a copy of a CA certificate with another serial number, issuer and end. `ca` is NULL for a
 * self-signed copy. Returns 0 or -ENOMEM. */
int pki_cert_reissue(const X509 *crt, const X509 *ca, EVP_PKEY *ca_key, const ASN1_TIME *end, X509 **ret);

/* Returns the digest that Go uses for signatures with this key. */
const EVP_MD *pki_cert_digest(const EVP_PKEY *key);

/* Returns the subject for this specification, or NULL if out of memory. */
X509_NAME *pki_cert_subject(const struct pki_spec *spec);

/* Returns true if the certificate has expired. */
bool pki_cert_expired(const X509 *crt, time_t now);
/* Converts a NotBefore or NotAfter time. Returns false if it is malformed. */
bool pki_cert_time(const ASN1_TIME *t, time_t *ret);
bool pki_cert_same_subject(const X509 *a, const X509 *b);

int pki_cert_to_pem(X509 *crt, char **ret);
/* Describes the names, validity and extensions as human-readable lines. Returns 0 or -ENOMEM. */
int pki_cert_describe(X509 *crt, char **ret);
/* Parses the first certificate in the text. Returns -EINVAL if there is none. */
int pki_cert_from_pem(const char *text, size_t size, X509 **ret);

#endif
