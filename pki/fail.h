/* Helpers that fill a struct pki_error. Each one clears OpenSSL's error queue and returns the value that
 * the caller should return. e may be NULL. */
#ifndef PKI_FAIL_H
#define PKI_FAIL_H

#include "agent/base/util/macros.h"
#include "pki/pki.h"

/* Returns r. file and remedy may be NULL. */
int pki_fail(struct pki_error *e, int r, const char *file, const char *remedy, const char *fmt, ...)
        PRINTF_LIKE(5, 6);
/* Sets the reason to "failed to ACTION: STRERROR" and returns r. `action` is a verb, such as "write". */
int pki_fail_errno(struct pki_error *e, int r, const char *file, const char *action);
/* Reports the failure of an OpenSSL call that normally cannot fail, and returns -ENOMEM. `action` is a
 * verb phrase, such as "generate a key". */
int pki_fail_crypto(struct pki_error *e, const char *file, const char *action);

#endif
