/* Ed25519 signatures (RFC 8032) with keys from `openssl genpkey`. The text of a public key is its
 * SubjectPublicKeyInfo in base64 (RFC 8410), which is the middle line of its PEM file. */
#ifndef PKI_ED25519_H
#define PKI_ED25519_H

#include "pki/ossl.h"

enum { PKI_ED25519_PUBLIC = 61, PKI_ED25519_SIGNATURE = 89 }; /* base64, with the NUL */

/* Parses a private key. Returns -EINVAL unless the text has an unencrypted Ed25519 key. */
int pki_ed25519_from_pem(const char *text, EVP_PKEY **ret, char ret_public[PKI_ED25519_PUBLIC]);
/* Tests whether the text is a public key. Each key has only one valid text. */
bool pki_ed25519_is_public(const char *text);
/* Returns 0 or -ENOMEM. */
int pki_ed25519_sign(EVP_PKEY *key, const char *message, char ret[PKI_ED25519_SIGNATURE]);
bool pki_ed25519_verify(const char *public_key, const char *message, const char *signature);

#endif
