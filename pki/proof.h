/* The cryptography of enrollment: tokens, proof of their possession, and the encrypted payload. Secrets are
 * compared in constant time and wiped. Functions return 0 or a negative errno; -EBADMSG means that a tag or
 * proof is wrong.
 *
 * The formats below must not change in later releases. A || B is concatenation, and quoted text stands for
 * its ASCII bytes without a final NUL. HKDF is HKDF-SHA-256 (RFC 5869) with 32 bytes of output. AEAD is
 * AES-256-GCM with a random 12-byte nonce and a 16-byte tag. Test vectors: tests/unit/pki/test_pki_proof.c.
 *
 *   token          ID.SECRET: 6 and 16 characters, each drawn uniformly from a-z0-9, which gives the secret
 *                  82.7 bits
 *   Kp             HKDF(SECRET, salt "triarch token v1", info ID)
 *   wrapping key   HKDF(d, salt "triarch kp wrap v1", info ""). d is the private number of the cluster CA's
 *                  key, padded to the length of the curve's order (32 bytes for P-256) or of the modulus
 *   wrapped Kp     nonce || AEAD(wrapping key, nonce, Kp, additional data ID) || tag. These 60 bytes are all
 *                  that the server stores of a token's secret
 *   transcript     see pki/transcript.h
 *   proof          HMAC-SHA-256(Kp, transcript)
 *   sealing key    HKDF(X25519(ephemeral, joiner) || Kp, salt "triarch bundle v1", info SHA-256(transcript))
 *   sealed payload  E || nonce || AEAD(sealing key, nonce, payload, additional data E) || tag, which is 60
 *                  bytes longer than the payload. E is the server's X25519 public key, new for each payload
 */
#ifndef PKI_PROOF_H
#define PKI_PROOF_H

#include "pki/crypt.h"

enum {
        PKI_TOKEN_ID = 6,
        PKI_TOKEN_SECRET = 16,
        PKI_TOKEN_SIZE = 24, /* "abcdef.0123456789abcdef" and NUL */
        PKI_KP_SIZE = 32,
        PKI_X25519_SIZE = 32,
        PKI_MAC_SIZE = 32,
        PKI_EXPORTER_SIZE = 32,
        PKI_WRAPPED_SIZE = 12 + PKI_KP_SIZE + 16, /* nonce, ciphertext, tag */
};

/* Generates a token from RAND_bytes, uniformly over [a-z0-9] (rejection sampling). */
int pki_token_generate(char out[PKI_TOKEN_SIZE]);
/* Returns -EINVAL unless the token matches [a-z0-9]{6}\.[a-z0-9]{16}. */
int pki_token_check(const char *token);
/* Returns the first token in the text that is a separate word (not adjacent to a letter, digit or "_"), or
 * NULL. */
const char *pki_token_find(const char *text);
int pki_token_kp(const char *token, uint8_t kp[PKI_KP_SIZE]);

/* Wrap and unwrap Kp under the CA's private key (PEM file); id is authenticated with it. */
int pki_kp_wrap(const char *ca_key_path, const char id[PKI_TOKEN_ID + 1], const uint8_t kp[PKI_KP_SIZE],
                uint8_t out[PKI_WRAPPED_SIZE]);
int pki_kp_unwrap(const char *ca_key_path, const char id[PKI_TOKEN_ID + 1],
                  const uint8_t in[PKI_WRAPPED_SIZE], uint8_t kp[PKI_KP_SIZE]);

/* The values that both sides must agree on; see pki/transcript.h. */
struct pki_transcript {
        const char *cluster_id, *token_id, *role, *node_name, *node_address;
        int64_t clock_ns;
        uint8_t exporter[PKI_EXPORTER_SIZE];
        uint8_t joiner_pub[PKI_X25519_SIZE];
        const char *csr; /* "": none */
};
int pki_proof_make(const uint8_t kp[PKI_KP_SIZE], const struct pki_transcript *t, uint8_t mac[PKI_MAC_SIZE]);
int pki_proof_check(const uint8_t kp[PKI_KP_SIZE], const struct pki_transcript *t,
                    const uint8_t mac[PKI_MAC_SIZE]);

int pki_x25519_generate(uint8_t priv[PKI_X25519_SIZE], uint8_t pub[PKI_X25519_SIZE]);
int pki_x25519_public(const uint8_t priv[PKI_X25519_SIZE], uint8_t pub[PKI_X25519_SIZE]);

/* Encrypt and decrypt a payload. *ret is malloc'ed. The decrypted payload contains keys, so the caller must
 * wipe it. */
int pki_payload_seal(const uint8_t kp[PKI_KP_SIZE], const struct pki_transcript *t, const void *plain,
                     size_t size, uint8_t **ret, size_t *ret_size);
int pki_payload_open(const uint8_t kp[PKI_KP_SIZE], const struct pki_transcript *t,
                     const uint8_t joiner_priv[PKI_X25519_SIZE], struct pki_bytes sealed, uint8_t **ret,
                     size_t *ret_size);

#endif
