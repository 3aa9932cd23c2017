/* The request for keys and its answer. */
#include "agent/base/util/file.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/rules.h"
#include <errno.h>

enum { SEALED = PKI_X25519_SIZE + PKI_AEAD_EXTRA };

static const struct pki_bytes purpose = { "request", 7 };

int keys_request_make(const uint8_t shared[PKI_AEAD_KEY], struct vip_envelope_pair *ret_pair,
                      char out[KEYS_REQUEST_SIZE]) {
        const struct pki_bytes public = { ret_pair->public, PKI_X25519_SIZE };
        uint8_t sealed[SEALED];
        int r;

        if ((r = pki_x25519_generate(ret_pair->private, ret_pair->public)) < 0 ||
            (r = pki_aead_seal(shared, purpose, public, sealed)) < 0)
                return r;
        hex_encode(sealed, sizeof sealed, out);
        return 0;
}

int keys_request_open(const uint8_t shared[PKI_AEAD_KEY], const char *text, uint8_t ret[PKI_X25519_SIZE]) {
        uint8_t sealed[SEALED];

        if (strlen(text) != 2 * sizeof sealed || hex_decode(text, sealed, sizeof sealed) < 0)
                return -EBADMSG;
        return pki_aead_open(shared, purpose, (struct pki_bytes){ sealed, sizeof sealed }, ret);
}

int keys_answer_make(const uint8_t public[PKI_X25519_SIZE], const struct keyring *r, char **ret) {
        CLEANUP(jread_decref) json_t *o = keyring_to_json(r);
        CLEANUP(secret_freep) char *plain = o ? json_dumps(o, JSON_COMPACT) : NULL;
        struct vip_envelope_to to = { .n = 1 };
        size_t size;

        if (!plain)
                return -ENOMEM;
        memcpy(to.v[0], public, PKI_X25519_SIZE);
        if (KEY_RULE(ENVELOPE))
                return vip_envelope_seal(&to, plain, strlen(plain), ret, &size);
        *ret = TAKE_PTR(plain);
        return 0;
}

/* The answer needs no signature, because the ID in the generation is a hash of the key. */
int keys_answer_open(const struct vip_envelope_pair *pair, const char *text, struct keyring *ret) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *plain = NULL;
        size_t size;
        int r = vip_envelope_open(text, strlen(text), pair, &plain, &size);

        if (r < 0)
                return r;
        o = jread_parse(plain, size);
        secret_wipe(plain, size);
        return keyring_from_json(o, ret);
}
