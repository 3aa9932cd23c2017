/* The two cryptographic primitives of enrollment: HKDF-SHA-256 (RFC 5869) and AES-256-GCM. Functions
 * return 0, -EIO if OpenSSL fails, or -EBADMSG if a tag is wrong. */
#ifndef PKI_CRYPT_H
#define PKI_CRYPT_H

#include <stddef.h>
#include <stdint.h>

enum { PKI_AEAD_KEY = 32, PKI_AEAD_NONCE = 12, PKI_AEAD_TAG = 16, PKI_SHA256_SIZE = 32 };
/* The overhead of encryption: the nonce before the ciphertext and the tag after it. */
enum { PKI_AEAD_EXTRA = PKI_AEAD_NONCE + PKI_AEAD_TAG };

struct pki_bytes {
        const void *data;
        size_t size;
};

int pki_hkdf(struct pki_bytes secret, struct pki_bytes salt, struct pki_bytes info, uint8_t out[32]);

/* Derives a key for the purpose `label` from the private key in a PEM file (wrap.c). Also returns errors
 * from reading the file. */
int pki_derive_key(const char *key_path, const char *label, uint8_t out[PKI_AEAD_KEY]);
/* Encrypts with a new random nonce. `out` receives nonce || ciphertext || tag, which is plain.size +
 * PKI_AEAD_EXTRA bytes. */
int pki_aead_seal(const uint8_t key[PKI_AEAD_KEY], struct pki_bytes ad, struct pki_bytes plain, uint8_t *out);
/* Decrypts sealed.size - PKI_AEAD_EXTRA bytes into `out`, which is zeroed after an error. Returns -EBADMSG
 * if the input is shorter than PKI_AEAD_EXTRA. */
int pki_aead_open(const uint8_t key[PKI_AEAD_KEY], struct pki_bytes ad, struct pki_bytes sealed,
                  uint8_t *out);

#endif
