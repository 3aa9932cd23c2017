/* When a certificate in a file ends. */
#ifndef PKI_EXPIRY_H
#define PKI_EXPIRY_H

#include <time.h>

/* Of the first certificate in PEM form. 0, -ENOENT, -EINVAL (there is none), other negative errno. */
int pki_expires_at(const char *path, time_t *ret);

#endif
