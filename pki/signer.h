/* Checks for the signer of a certificate: the cluster's CA, the kubelet itself, or another CA. */
#ifndef PKI_SIGNER_H
#define PKI_SIGNER_H

#include "pki/ossl.h"
#include "pki/table.h"

bool pki_signed_by(X509 *crt, X509 *ca);
/* Returns true for the self-signed serving certificate that a kubelet creates when it has none
 * (kubelet.crt). */
bool pki_signed_by_kubelet(X509 *crt);

/* Returns true if the row's certificate is signed externally: the key of its CA is not on this machine, or
 * another CA issued `crt`. `crt` is NULL if it is unknown. */
bool pki_has_foreign_issuer(const struct pki_params *p, const struct pki_row *row, X509 *crt);

#endif
