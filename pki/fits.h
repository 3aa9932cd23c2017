/* Checks of certificates and their keys, for PEM data that is only inspected. */
#ifndef PKI_FITS_H
#define PKI_FITS_H

#include "pki/crypt.h"
#include <time.h>

/* Returns 0 if the private key in `private` matches the certificate or public key in `public`. Returns
 * -EINVAL if they do not match or cannot be parsed, or -ENOMEM. */
int pki_fits(struct pki_bytes public, struct pki_bytes private);
/* Tells whether the first certificate of `chain` leads to one of `cas`, whatever their dates. */
bool pki_is_trusted(struct pki_bytes chain, struct pki_bytes cas);
/* Tell whether the first certificate, or every one, has expired. That includes a text without any. */
bool pki_has_expired(struct pki_bytes chain, time_t now);
bool pki_all_expired(struct pki_bytes cas, time_t now);

#endif
