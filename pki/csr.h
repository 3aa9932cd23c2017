/* Certificate signing requests (CSRs, PKCS#10) for an external CA, and from nodes. */
#ifndef PKI_CSR_H
#define PKI_CSR_H

#include "pki/pair.h"

/* Encodes a CSR, signed by the key, with the subject of the specification and with its SANs and usages as
 * extensions. *ret is malloc'ed. Returns 0 or -ENOMEM. */
int pki_csr_to_pem(const struct pki_spec *spec, EVP_PKEY *key, char **ret);
/* Returns true if the CSR in the file is for this key and has all SANs of the specification. */
bool pki_csr_covers(const char *path, const struct pki_spec *spec, const EVP_PKEY *key);
/* Writes a CSR to the real path `path` (0644). An existing file is kept, because it may already have been
 * submitted. */
int pki_csr_write(const struct pki_run *run, const char *path, const struct pki_spec *spec, EVP_PKEY *key,
                  struct pki_error *e);
/* Parses a CSR. Returns -EINVAL unless its own key signed it, and that key is RSA with 2048 to 4096 bits, EC
 * P-256 or EC P-384. */
int pki_csr_parse(const char *pem, X509_REQ **ret, struct pki_error *e);

#endif
