/* Generation, encoding and parsing of private keys. Memory that holds a key is wiped before it is freed. */
#ifndef PKI_KEY_H
#define PKI_KEY_H

#include "pki/ossl.h"
#include "pki/pki.h"

/* Generates a key for every slot of keys[0..n) that is NULL. RSA keys are generated in parallel on all
 * processors. Returns 0 or -ENOMEM; keys generated before a failure stay in their slots. */
int pki_keys_generate(enum pki_alg alg, EVP_PKEY **keys[], size_t n);

/* Encodes the key as "RSA PRIVATE KEY" (PKCS#1) or "EC PRIVATE KEY" (SEC1, named curve), as kubeadm does.
 * *ret is malloc'ed and secret. Returns 0 or -ENOMEM. */
int pki_key_to_pem(const EVP_PKEY *key, char **ret);
/* Encodes the public key as "PUBLIC KEY" (SubjectPublicKeyInfo). */
int pki_key_public_to_pem(const EVP_PKEY *key, char **ret);

/* Parses the first private key in the text: unencrypted PKCS#1, SEC1 or PKCS#8. Returns -EINVAL if there
 * is none, and -EOPNOTSUPP if it is neither RSA nor EC. */
int pki_key_from_pem(const char *text, size_t size, EVP_PKEY **ret);
int pki_key_public_from_pem(const char *text, size_t size, EVP_PKEY **ret);

/* Copies the contents of a memory BIO into a malloc'ed string. */
int pki_bio_text(BIO *bio, char **ret);

#endif
