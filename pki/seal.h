/* Public-key encryption of streams. The public key is enough to write a stream, and only the private key can
 * read it. Each chunk is authenticated separately, so that both sides need little memory. Truncation,
 * modification and reordering are detected.
 *
 * The formats below must not change in later releases. The notation is that of pki/proof.h.
 *
 *   key as text    "seal-" (public) or "open-" (private), 64 hex digits, and a checksum: the first 8 hex
 *                  digits of SHA-256 over the preceding text. Without the checksum, a mistyped public key
 *                  would produce backups that cannot be decrypted
 *   header         "triarch sealed 1", a line feed, R and E. R is the recipient's public key, and E is an
 *                  ephemeral public key that is new for each stream
 *   K              HKDF(X25519(E, R), salt "triarch sealed v1", info R || E)
 *   chunk i        nonce || AEAD(K, nonce, 65536 bytes, additional data: i as 8 big-endian bytes and a byte
 *                  0) || tag. The last chunk has 0 to 65536 bytes, and a byte 1 instead of the byte 0 */
#ifndef PKI_SEAL_H
#define PKI_SEAL_H

#include "pki/proof.h"
#include <sys/types.h>

#define PKI_SEAL_MAGIC "triarch sealed 1\n"
enum {
        PKI_SEAL_DIGITS = 2 * PKI_X25519_SIZE,
        PKI_SEAL_TEXT = 5 + PKI_SEAL_DIGITS + 8 + 1, /* a key as text, and NUL */
        PKI_SEAL_PIECE = 65536,
        PKI_SEAL_HEAD = sizeof PKI_SEAL_MAGIC - 1 + PKI_X25519_SIZE + PKI_X25519_SIZE,
};

void pki_seal_key_text(const uint8_t key[PKI_X25519_SIZE], bool public, char out[PKI_SEAL_TEXT]);
/* Parses a key in text form. Returns -EINVAL if the format, prefix or checksum is wrong. */
int pki_seal_key_parse(const char *text, bool public, uint8_t key[PKI_X25519_SIZE]);

/* Returns 0 or a negative errno, which the functions below pass on unchanged. */
typedef int (*pki_seal_write_fn)(void *userdata, const void *data, size_t size);
/* Returns the number of bytes read, which is 0 only at the end of the stream. */
typedef ssize_t (*pki_seal_read_fn)(void *userdata, void *data, size_t size);

struct pki_sealer;
/* Starts a stream for the recipient `to`, and writes the header. */
int pki_sealer_new(const uint8_t to[PKI_X25519_SIZE], pki_seal_write_fn write, void *userdata,
                   struct pki_sealer **ret);
int pki_sealer_write(struct pki_sealer *s, const void *data, size_t size);
int pki_sealer_end(struct pki_sealer *s); /* without this call, the stream is truncated */
void pki_sealer_free(struct pki_sealer *s);

struct pki_opener;
/* Returns true if `head` starts an encrypted stream, and copies the recipient's public key to `ret`. */
bool pki_seal_to(const uint8_t head[PKI_SEAL_HEAD], uint8_t ret[PKI_X25519_SIZE]);
/* Reads the header. Returns -EBADMSG if this is not an encrypted stream, and -EACCES if it is encrypted
 * for another key. */
int pki_opener_new(const uint8_t private[PKI_X25519_SIZE], pki_seal_read_fn read, void *userdata,
                   struct pki_opener **ret);
/* Decrypts the next chunk and returns its size. *ret is valid until the next call. Returns 0 at the end,
 * and -EBADMSG if the stream was modified or truncated. */
ssize_t pki_opener_read(struct pki_opener *o, const void **ret);
void pki_opener_free(struct pki_opener *o);

#endif
