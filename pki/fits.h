/* A check that a private key matches a certificate or public key, for PEM data that is only inspected. */
#ifndef PKI_FITS_H
#define PKI_FITS_H

#include "pki/crypt.h"

/* Returns 0 if the private key in `private` matches the certificate or public key in `public`. Returns
 * -EINVAL if they do not match or cannot be parsed, or -ENOMEM. */
int pki_fits(struct pki_bytes public, struct pki_bytes private);

#endif
