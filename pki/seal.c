#include "pki/seal.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include "pki/x25519.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

enum { PREFIX = 5, SUM = 4, SEALED = PKI_SEAL_PIECE + PKI_AEAD_EXTRA, MAGIC = sizeof PKI_SEAL_MAGIC - 1 };

/* ---- keys as text ---- */

static const char *prefix_of(bool public) {
        return public ? "seal-" : "open-";
}

void pki_seal_key_text(const uint8_t key[PKI_X25519_SIZE], bool public, char out[PKI_SEAL_TEXT]) {
        uint8_t sum[SHA256_DIGEST_LENGTH];

        memcpy(out, prefix_of(public), PREFIX);
        hex_encode(key, PKI_X25519_SIZE, out + PREFIX);
        SHA256((const uint8_t *)out, PREFIX + PKI_SEAL_DIGITS, sum);
        hex_encode(sum, SUM, out + PREFIX + PKI_SEAL_DIGITS);
}

int pki_seal_key_parse(const char *text, bool public, uint8_t key[PKI_X25519_SIZE]) {
        char again[PKI_SEAL_TEXT] = "";
        bool valid;

        if (strlen(text) != PKI_SEAL_TEXT - 1)
                return -EINVAL;
        memcpy(again, text + PREFIX, PKI_SEAL_DIGITS);
        valid = hex_decode(again, key, PKI_X25519_SIZE) == 0;
        if (valid) {
                pki_seal_key_text(key, public, again);
                valid = CRYPTO_memcmp(again, text, PKI_SEAL_TEXT) == 0;
        }
        secret_wipe(again, sizeof again);
        return valid ? 0 : -EINVAL;
}

/* ---- encryption ---- */

struct piece_ad {
        uint8_t v[9];
};

static struct piece_ad piece_ad(uint64_t number, bool last) {
        struct piece_ad ad;

        for (size_t i = 0; i < 8; i++)
                ad.v[i] = (uint8_t)(number >> (56 - 8 * i));
        ad.v[8] = last;
        return ad;
}

static int derive(const uint8_t own[PKI_X25519_SIZE], const uint8_t other[PKI_X25519_SIZE],
                  const uint8_t both[2 * PKI_X25519_SIZE], uint8_t key[PKI_AEAD_KEY]) {
        static const char salt[] = "triarch sealed v1";
        uint8_t shared[PKI_X25519_SIZE];
        int r = pki_x25519_shared(own, other, shared);

        if (r == 0)
                r = pki_hkdf((struct pki_bytes){ shared, sizeof shared },
                             (struct pki_bytes){ salt, strlen(salt) },
                             (struct pki_bytes){ both, (size_t)2 * PKI_X25519_SIZE }, key);
        secret_wipe(shared, sizeof shared);
        return r;
}

struct pki_sealer {
        pki_seal_write_fn write;
        void *userdata;
        uint8_t key[PKI_AEAD_KEY], plain[PKI_SEAL_PIECE], sealed[SEALED];
        size_t size; /* of plain */
        uint64_t number;
};

int pki_sealer_new(const uint8_t to[PKI_X25519_SIZE], pki_seal_write_fn write, void *userdata,
                   struct pki_sealer **ret) {
        struct pki_sealer *s = calloc(1, sizeof *s);
        uint8_t head[PKI_SEAL_HEAD], own[PKI_X25519_SIZE];
        int r;

        if (!s)
                return -ENOMEM;
        s->write = write;
        s->userdata = userdata;
        memcpy(head, PKI_SEAL_MAGIC, MAGIC);
        memcpy(head + MAGIC, to, PKI_X25519_SIZE);
        r = pki_x25519_generate(own, head + MAGIC + PKI_X25519_SIZE);
        if (r == 0)
                r = derive(own, to, head + MAGIC, s->key);
        secret_wipe(own, sizeof own);
        if (r == 0)
                r = write(userdata, head, sizeof head);
        if (r < 0)
                pki_sealer_free(s);
        else
                *ret = s;
        return r;
}

static int seal_piece(struct pki_sealer *s, bool last) {
        struct piece_ad ad = piece_ad(s->number++, last);
        int r = pki_aead_seal(s->key, (struct pki_bytes){ ad.v, sizeof ad.v },
                              (struct pki_bytes){ s->plain, s->size }, s->sealed);

        if (r == 0)
                r = s->write(s->userdata, s->sealed, s->size + PKI_AEAD_EXTRA);
        s->size = 0;
        return r;
}

/* A full chunk is held back until more data arrives, because the last chunk is known only at the end. */
int pki_sealer_write(struct pki_sealer *s, const void *data, size_t size) {
        const uint8_t *from = data;
        int r;

        while (size > 0) {
                size_t n = PKI_SEAL_PIECE - s->size < size ? PKI_SEAL_PIECE - s->size : size;

                if (n == 0) {
                        if ((r = seal_piece(s, false)) < 0)
                                return r;
                        continue;
                }
                memcpy(s->plain + s->size, from, n);
                s->size += n;
                from += n;
                size -= n;
        }
        return 0;
}

int pki_sealer_end(struct pki_sealer *s) {
        return seal_piece(s, true);
}

void pki_sealer_free(struct pki_sealer *s) {
        secret_free_bytes(s, sizeof *s);
}

/* ---- decryption ---- */

struct pki_opener {
        pki_seal_read_fn read;
        void *userdata;
        /* One byte beyond the chunk is read, to detect whether the chunk is the last one. */
        uint8_t key[PKI_AEAD_KEY], plain[PKI_SEAL_PIECE], sealed[SEALED + 1];
        size_t size; /* of sealed */
        uint64_t number;
        bool ended;
};

/* Reads until `size` bytes or the end of the stream. */
static ssize_t read_full(const struct pki_opener *o, uint8_t *to, size_t size) {
        size_t n = 0;

        while (n < size) {
                ssize_t k = o->read(o->userdata, to + n, size - n);

                if (k < 0)
                        return k;
                if (k == 0)
                        break;
                n += (size_t)k;
        }
        return (ssize_t)n;
}

bool pki_seal_to(const uint8_t head[PKI_SEAL_HEAD], uint8_t ret[PKI_X25519_SIZE]) {
        if (memcmp(head, PKI_SEAL_MAGIC, MAGIC) != 0)
                return false;
        memcpy(ret, head + MAGIC, PKI_X25519_SIZE);
        return true;
}

static int read_head(struct pki_opener *o, const uint8_t private[PKI_X25519_SIZE]) {
        uint8_t head[PKI_SEAL_HEAD], to[PKI_X25519_SIZE], own[PKI_X25519_SIZE];
        ssize_t n = read_full(o, head, sizeof head);
        int r;

        if (n < 0)
                return (int)n;
        if ((size_t)n < sizeof head || !pki_seal_to(head, to))
                return -EBADMSG;
        if ((r = pki_x25519_public(private, own)) < 0)
                return r;
        if (memcmp(own, to, sizeof to) != 0) /* both are public */
                return -EACCES;
        return derive(private, head + MAGIC + PKI_X25519_SIZE, head + MAGIC, o->key);
}

int pki_opener_new(const uint8_t private[PKI_X25519_SIZE], pki_seal_read_fn read, void *userdata,
                   struct pki_opener **ret) {
        struct pki_opener *o = calloc(1, sizeof *o);
        int r;

        if (!o)
                return -ENOMEM;
        o->read = read;
        o->userdata = userdata;
        r = read_head(o, private);
        if (r < 0)
                pki_opener_free(o);
        else
                *ret = o;
        return r;
}

ssize_t pki_opener_read(struct pki_opener *o, const void **ret) {
        struct piece_ad ad;
        size_t piece;
        ssize_t n;
        int r;

        if (o->ended)
                return 0;
        if ((n = read_full(o, o->sealed + o->size, sizeof o->sealed - o->size)) < 0)
                return n;
        o->size += (size_t)n;
        o->ended = o->size <= SEALED;
        piece = o->ended ? o->size : SEALED;
        ad = piece_ad(o->number++, o->ended);
        r = pki_aead_open(o->key, (struct pki_bytes){ ad.v, sizeof ad.v },
                          (struct pki_bytes){ o->sealed, piece }, o->plain);
        if (r < 0)
                return r;
        o->sealed[0] = o->sealed[SEALED];
        o->size -= piece;
        *ret = o->plain;
        return (ssize_t)(piece - PKI_AEAD_EXTRA);
}

void pki_opener_free(struct pki_opener *o) {
        secret_free_bytes(o, sizeof *o);
}
