/* CA bundles: ca.crt, which holds the signing CA first, and the copies of it in kubeconfigs. */
#ifndef PKI_TRUST_H
#define PKI_TRUST_H

#include "pki/ossl.h"

/* Returns true if the certificate was issued by the signing CA of the file, or by another version of it
 * that the file lists during a CA rotation: one with the same subject, or one from the key ring. */
bool pki_trust_issued(const char *ca_path, X509 *crt);

/* Returns the file's certificates as malloc'ed PEM, without any other text. Returns -EINVAL if there are
 * none. */
int pki_trust_read(const char *ca_path, char **ret_pem);

enum pki_trust_state {
        PKI_TRUST_CURRENT,    /* the copy has all of ca.crt, or only unrelated CAs, such as a proxy's */
        PKI_TRUST_INCOMPLETE, /* it has the signing CA, but lacks other certificates of ca.crt */
        PKI_TRUST_OUTDATED,   /* it has only an earlier certificate of the signing CA */
};
/* Compares a copy with the file, and returns one of the above or a negative errno. If the copy is not
 * current, *ret_pem (optional, malloc'ed) is its replacement: ca.crt, followed by the copy's other CAs. */
int pki_trust_compare(const char *ca_path, const char *copy_pem, char **ret_pem);

/* Computes a copy that begins with the `wanted` CAs, has no other version of the `known` ones, and keeps the
 * rest. Returns 1 and sets *ret_pem (malloc'ed), 0 if the copy needs no change or has no known CA, or a
 * negative errno. */
int pki_trust_replace(const char *copy_pem, const char *wanted_pem, const char *known_pem, char **ret_pem);

#endif
