/* Means to find out which versions of a key (pki/authority.h) others use and accept. Pure. */
#ifndef PKI_PROBE_H
#define PKI_PROBE_H

#include "pki/authority.h"

/* Issues a client certificate for a user without rights, valid for a few minutes. With `bridged`, the cross
 * certificate follows it. Both results are malloc'ed. Returns 0, -ENOKEY for an external CA, or -ENOMEM. */
int pki_probe_client(const struct pki_authority *ca, bool bridged, time_t now, char **ret_crt,
                     char **ret_key);

/* Returns true if a bundle of certificates in base64, as in a `caBundle` field, has this CA's key. */
bool pki_probe_bundle_has(const char *base64, const struct pki_authority *ca);

/* Decodes up to `size` bytes of unpadded base64url, and returns their number. Stops at any other letter. */
size_t pki_probe_decode_url(const char *text, unsigned char *out, size_t size);
/* Converts the "kid" of a token or of a published key to the ID of a service account key. */
bool pki_probe_key_id(const char *kid, struct pki_id *ret);
/* Finds the key that has signed a token, which is in base64 as in a Secret. It does not verify the token. */
bool pki_probe_token_signer(const char *base64, struct pki_id *ret);

/* Returns when the certificate in the text expires, or 0 if there is none. */
time_t pki_probe_end(const char *pem);

#endif
