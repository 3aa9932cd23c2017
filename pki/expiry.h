/* The expiration time of a certificate file. */
#ifndef PKI_EXPIRY_H
#define PKI_EXPIRY_H

#include <time.h>

/* Reads the expiration time of the first PEM certificate in the file. Returns 0, -ENOENT, -EINVAL if the
 * file contains no certificate, or another negative errno. */
int pki_expires_at(const char *path, time_t *ret);

#endif
