#include "pki/ed25519.h"
#include "agent/base/util/encoding.h"
#include <errno.h>
#include <openssl/pem.h>
#include <string.h>

#define PUBLIC_PREFIX "MCowBQYDK2VwAyEA" /* the 12 bytes of DER before the key */

enum { KEY_SIZE = 32, SIGNATURE_SIZE = 64, DECODED_MAX = 66, PREFIX_LENGTH = sizeof PUBLIC_PREFIX - 1 };

DEFINE_CLEANUP(EVP_MD_CTX *, EVP_MD_CTX_free)

/* Accepts only the canonical encoding of exactly `size` bytes. */
static bool decode(const char *text, int size, uint8_t out[DECODED_MAX]) {
        char again[PKI_ED25519_SIGNATURE];

        if (base64_decode(text, strlen(text), out, DECODED_MAX) != size)
                return false;
        base64_encode(out, (size_t)size, again);
        return !strcmp(text, again);
}

static bool decode_public(const char *text, uint8_t out[DECODED_MAX]) {
        return !strncmp(text, PUBLIC_PREFIX, PREFIX_LENGTH) && decode(text + PREFIX_LENGTH, KEY_SIZE, out);
}

bool pki_ed25519_is_public(const char *text) {
        uint8_t unused[DECODED_MAX];

        return decode_public(text, unused);
}

int pki_ed25519_from_pem(const char *text, EVP_PKEY **ret, char ret_public[PKI_ED25519_PUBLIC]) {
        char passphrase[] = ""; /* prevents OpenSSL's prompt */
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new_mem_buf(text, -1);
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        uint8_t raw[KEY_SIZE];
        size_t size = sizeof raw;

        if (bio)
                key = PEM_read_bio_PrivateKey(bio, NULL, NULL, passphrase);
        if (!key || !EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_get_raw_public_key(key, raw, &size) != 1)
                return pki_result(false, -EINVAL);
        memcpy(ret_public, PUBLIC_PREFIX, sizeof PUBLIC_PREFIX);
        base64_encode(raw, KEY_SIZE, ret_public + PREFIX_LENGTH);
        *ret = TAKE_PTR(key);
        return 0;
}

int pki_ed25519_sign(EVP_PKEY *key, const char *message, char ret[PKI_ED25519_SIGNATURE]) {
        CLEANUP(EVP_MD_CTX_freep) EVP_MD_CTX *ctx = EVP_MD_CTX_new();
        uint8_t raw[SIGNATURE_SIZE];
        size_t size = sizeof raw;

        if (!ctx || EVP_DigestSignInit(ctx, NULL, NULL, NULL, key) != 1 ||
            EVP_DigestSign(ctx, raw, &size, (const uint8_t *)message, strlen(message)) != 1)
                return pki_result(false, -ENOMEM);
        base64_encode(raw, SIGNATURE_SIZE, ret);
        return 0;
}

bool pki_ed25519_verify(const char *public_key, const char *message, const char *signature) {
        CLEANUP(EVP_MD_CTX_freep) EVP_MD_CTX *ctx = EVP_MD_CTX_new();
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        uint8_t raw_key[DECODED_MAX], raw[DECODED_MAX];
        bool valid;

        if (!ctx || !decode_public(public_key, raw_key) || !decode(signature, SIGNATURE_SIZE, raw))
                return false;
        key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, raw_key, KEY_SIZE);
        valid = key && EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1 &&
                EVP_DigestVerify(ctx, raw, SIGNATURE_SIZE, (const uint8_t *)message, strlen(message)) == 1;
        ERR_clear_error();
        return valid;
}
