#include "pki/at_rest.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <endian.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>

enum { KEY_MAX = 32, AES_BLOCK = 16, BOX_NONCE = 24, BOX_TAG = 16 };

struct pki_at_rest {
        enum pki_at_rest_kind kind;
        uint8_t secret[KEY_MAX + 1]; /* base64 decodes to a multiple of three bytes */
        size_t size;
        EVP_CIPHER_CTX *aes;
        EVP_MAC_CTX *poly1305;
};

void pki_at_rest_free(struct pki_at_rest *key) {
        if (!key)
                return;
        EVP_CIPHER_CTX_free(key->aes);
        EVP_MAC_CTX_free(key->poly1305);
        secret_free_bytes(key, sizeof *key);
}
DEFINE_CLEANUP(struct pki_at_rest *, pki_at_rest_free)

/* Decodes as Go does, which skips line breaks but no other white space. */
static bool decode(struct pki_at_rest *key, const char *base64) {
        char text[BASE64_LENGTH(KEY_MAX)];
        size_t n = 0;
        int size = -1;

        for (; *base64 && n < sizeof text; base64++)
                if (!strchr("\r\n", *base64))
                        text[n++] = *base64;
        if (!base64[strspn(base64, "\r\n")])
                size = base64_decode(text, n, key->secret, sizeof key->secret);
        if (size > 0)
                key->size = (size_t)size;
        secret_wipe(text, sizeof text);
        return key->size == KEY_MAX || (key->kind != PKI_SECRETBOX && (key->size == 16 || key->size == 24));
}

static bool load_aes(struct pki_at_rest *key) {
        char name[16];
        EVP_CIPHER *cipher;
        bool loaded;

        snprintf(name, sizeof name, "AES-%d-%s", (uint8_t)key->size * 8,
                 key->kind == PKI_AESCBC ? "ECB" : "GCM");
        cipher = EVP_CIPHER_fetch(NULL, name, NULL);
        key->aes = EVP_CIPHER_CTX_new();
        loaded = cipher && key->aes && EVP_DecryptInit_ex(key->aes, cipher, NULL, key->secret, NULL) == 1 &&
                 EVP_CIPHER_CTX_set_padding(key->aes, 0) == 1;
        EVP_CIPHER_free(cipher);
        return loaded;
}

static bool load_poly1305(struct pki_at_rest *key) {
        EVP_MAC *mac = EVP_MAC_fetch(NULL, "POLY1305", NULL);

        key->poly1305 = mac ? EVP_MAC_CTX_new(mac) : NULL;
        EVP_MAC_free(mac);
        return key->poly1305 != NULL;
}

int pki_at_rest_new(enum pki_at_rest_kind kind, const char *base64, struct pki_at_rest **ret) {
        CLEANUP(pki_at_rest_freep) struct pki_at_rest *key = calloc(1, sizeof *key);

        if (!key)
                return -ENOMEM;
        key->kind = kind;
        if (!decode(key, base64))
                return -EINVAL;
        if (!(kind == PKI_SECRETBOX ? load_poly1305(key) : load_aes(key))) {
                ERR_clear_error();
                return -EOPNOTSUPP;
        }
        *ret = TAKE_PTR(key);
        return 0;
}

/* ---- aescbc: the IV, then blocks that are padded as in RFC 5652, section 6.3 ---- */

static bool decrypt_block(EVP_CIPHER_CTX *aes, const uint8_t *block, uint8_t ret[AES_BLOCK]) {
        const uint8_t *previous = block - AES_BLOCK;
        int n;

        if (EVP_DecryptUpdate(aes, ret, &n, block, AES_BLOCK) != 1)
                return false;
        for (size_t i = 0; i < AES_BLOCK; i++)
                ret[i] ^= previous[i];
        return true;
}

/* An API server stores protocol buffers, JSON or CBOR. */
static bool begins_object(const uint8_t block[AES_BLOCK]) {
        return !memcmp(block, "k8s", 4) || !memcmp(block, "{\"", 2) || !memcmp(block, "\xd9\xd9\xf7", 3);
}

static bool is_padded(const uint8_t block[AES_BLOCK]) {
        const uint8_t n = block[AES_BLOCK - 1];

        return n >= 1 && n <= AES_BLOCK && !memcmp(block + AES_BLOCK - n, block + AES_BLOCK - n + 1, n - 1U);
}

static bool cbc_opens(EVP_CIPHER_CTX *aes, const uint8_t *data, size_t size) {
        uint8_t plain[AES_BLOCK];
        const bool opens = size > AES_BLOCK && size % AES_BLOCK == 0 &&
                           decrypt_block(aes, data + AES_BLOCK, plain) && begins_object(plain) &&
                           decrypt_block(aes, data + size - AES_BLOCK, plain) && is_padded(plain);

        secret_wipe(plain, sizeof plain);
        return opens;
}

/* ---- aesgcm: the nonce, the ciphertext and the tag. The etcd key is authenticated too ---- */

static bool gcm_opens(EVP_CIPHER_CTX *aes, struct pki_bytes name, const uint8_t *data, size_t size) {
        uint8_t plain[4096], tag[PKI_AEAD_TAG];
        size_t end;
        bool opens;
        int n;

        if (size < PKI_AEAD_EXTRA)
                return false;
        end = size - sizeof tag;
        memcpy(tag, data + end, sizeof tag);
        opens = EVP_DecryptInit_ex(aes, NULL, NULL, NULL, data) == 1 &&
                EVP_DecryptUpdate(aes, NULL, &n, name.data, (int)name.size) == 1;
        for (size_t at = PKI_AEAD_NONCE; opens && at < end; at += sizeof plain)
                opens = EVP_DecryptUpdate(aes, plain, &n, data + at,
                                          (int)(end - at < sizeof plain ? end - at : sizeof plain)) == 1;
        opens = opens && EVP_CIPHER_CTX_ctrl(aes, EVP_CTRL_AEAD_SET_TAG, sizeof tag, tag) == 1 &&
                EVP_DecryptFinal_ex(aes, plain, &n) == 1;
        secret_wipe(plain, sizeof plain);
        return opens;
}

/* ---- secretbox: the nonce, the Poly1305 tag and the ciphertext (Bernstein, "Cryptography in NaCl",
 * sections 7 to 9). OpenSSL has no XSalsa20, but the tag needs only the first block of its stream ---- */

/* Fills in the Salsa20 state, and its value after the 20 rounds. */
static void salsa20(const uint32_t key[8], const uint32_t input[4], uint32_t start[16], uint32_t x[16]) {
        static const uint8_t quarters[8][4] = { { 0, 4, 8, 12 },  { 5, 9, 13, 1 },   { 10, 14, 2, 6 },
                                                { 15, 3, 7, 11 }, { 0, 1, 2, 3 },    { 5, 6, 7, 4 },
                                                { 10, 11, 8, 9 }, { 15, 12, 13, 14 } };
        static const uint32_t sigma[4] = { 0x61707865, 0x3320646e, 0x79622d32, 0x6b206574 };

        for (size_t i = 0; i < 4; i++) {
                start[5 * i] = sigma[i];
                start[1 + i] = le32toh(key[i]);
                start[6 + i] = le32toh(input[i]);
                start[11 + i] = le32toh(key[4 + i]);
        }
        memcpy(x, start, 16 * sizeof *x);
        for (size_t i = 0; i < 10 * ARRAY_SIZE(quarters); i++) {
                const uint8_t *q = quarters[i % ARRAY_SIZE(quarters)];
                uint32_t *a = x + q[0], *b = x + q[1], *c = x + q[2], *d = x + q[3];

                *b ^= (*a + *d) << 7 | (*a + *d) >> 25;
                *c ^= (*b + *a) << 9 | (*b + *a) >> 23;
                *d ^= (*c + *b) << 13 | (*c + *b) >> 19;
                *a ^= (*d + *c) << 18 | (*d + *c) >> 14;
        }
}

static void derive_tag_key(const uint8_t *secret, const uint8_t nonce[BOX_NONCE], uint32_t ret[8]) {
        static const uint8_t hsalsa20_words[8] = { 0, 5, 10, 15, 6, 7, 8, 9 };
        uint32_t input[8] = { 0 }, start[16], x[16]; /* the nonce, then the block counter */

        memcpy(input, nonce, BOX_NONCE);
        memcpy(ret, secret, KEY_MAX);
        salsa20(ret, input, start, x);
        for (size_t i = 0; i < 8; i++)
                ret[i] = htole32(x[hsalsa20_words[i]]);
        salsa20(ret, input + 4, start, x);
        for (size_t i = 0; i < 8; i++)
                ret[i] = htole32(x[i] + start[i]);
        secret_wipe(start, sizeof start);
        secret_wipe(x, sizeof x);
}

static bool box_opens(struct pki_at_rest *key, const uint8_t *data, size_t size) {
        uint32_t tag_key[8];
        uint8_t tag[BOX_TAG];
        bool opens;
        size_t n;

        if (size < BOX_NONCE + BOX_TAG)
                return false;
        derive_tag_key(key->secret, data, tag_key);
        opens = EVP_MAC_init(key->poly1305, (const uint8_t *)tag_key, sizeof tag_key, NULL) == 1 &&
                EVP_MAC_update(key->poly1305, data + BOX_NONCE + BOX_TAG, size - BOX_NONCE - BOX_TAG) == 1 &&
                EVP_MAC_final(key->poly1305, tag, &n, sizeof tag) == 1 &&
                CRYPTO_memcmp(tag, data + BOX_NONCE, sizeof tag) == 0;
        secret_wipe(tag_key, sizeof tag_key);
        return opens;
}

bool pki_at_rest_opens(struct pki_at_rest *key, struct pki_bytes name, struct pki_bytes sealed) {
        const bool opens = key->kind == PKI_AESCBC   ? cbc_opens(key->aes, sealed.data, sealed.size)
                           : key->kind == PKI_AESGCM ? gcm_opens(key->aes, name, sealed.data, sealed.size)
                                                     : box_opens(key, sealed.data, sealed.size);

        if (!opens)
                ERR_clear_error();
        return opens;
}
