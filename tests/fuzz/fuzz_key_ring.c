/* The encryption of Secrets: the input as the path of a state, a key file, a ring, both messages of a
 * transfer, a stored Secret, and a page of etcd's keys. The rotation of CAs: the input as a record, a token
 * and a caBundle. */
#include "agent/base/util/file.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/census.h"
#include "pki/probe.h"
#include "tests/fuzz/exact.h"

static int on_value(void *userdata, const char *key, const uint8_t *value, size_t size) {
        char provider[SECRETS_PROVIDER];

        (void)key;
        secrets_provider(value, size, provider);
        for (const char *c = provider; *c; c++)
                if (*c <= ' ' || *c > '~')
                        abort();
        census_add(userdata, provider);
        return 0;
}

static void check_path(const char *text) {
        struct key_state s, again;
        char path[PATH_MAX];

        if (key_state_from_path(text, &s) &&
            (!key_state_path(&s, "/pki", path) || !key_state_from_path(path, &again) ||
             !key_state_same(&s, &again)))
                abort();
}

static void check_ring(const json_t *o) {
        CLEANUP(secret_freep) char *rendered = NULL;
        struct key_state s = KEY_STATE_OFF;
        CLEANUP(keyring_done) struct keyring ring = { 0 };

        if (keyring_from_json(o, &ring) < 0)
                return;
        for (size_t i = 0; i < ring.n; i++)
                (void)key_state_accept(&s, ring.v[i].id);
        if (!(rendered = keyring_render(&ring, &s)))
                abort();
}

static void check_rotation(const char *text) {
        char formatted[ROTATION_TEXT];
        struct rotation r, again;
        struct pki_id id;

        if (rotation_parse(text, &r) &&
            (!rotation_parse(rotation_format(&r, formatted), &again) || !rotation_same(&r, &again)))
                abort();
        if (pki_probe_token_signer(text, &id) && !pki_id_parse(id.v, &id))
                abort();
        (void)pki_probe_bundle_has(text, &(struct pki_authority){ .public = (char *)text });
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const uint8_t shared[PKI_AEAD_KEY];
        static const struct vip_envelope_pair pair;
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size);
        uint8_t public[PKI_X25519_SIZE];
        struct etcd_scan scan = { 0 };
        struct keyring ring = { 0 };
        struct census census;

        if (!text)
                return 0;
        check_path(text);
        check_ring(o);
        check_rotation(text);
        if (keyring_add_text(&ring, KEY_STATE_OFF.v[0], text) ||
            keys_request_open(shared, text, public) == 0 || keys_answer_open(&pair, text, &ring) == 0)
                abort();
        census_init(&census, NULL);
        on_value(&census, "", data, size);
        if (etcd_scan_parse(data, size, &scan, on_value, &census) == 0 &&
            census_count(&census, CENSUS_CUSTOM) != scan.seen + 1)
                abort();
        return 0;
}
