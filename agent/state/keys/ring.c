#include "agent/state/keys/ring.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

enum { HEX = 2 * RING_KEY_SIZE, BASE64 = BASE64_LENGTH(RING_KEY_SIZE), FILE_MAX = 4096 };

void keyring_done(struct keyring *r) {
        while (r->n_signers > 0)
                pki_authority_done(&r->signers[--r->n_signers]);
        secret_wipe(r, sizeof *r);
}

static const struct keyring_key *find(const struct keyring *r, struct key_id id) {
        for (size_t i = 0; i < r->n; i++)
                if (key_id_same(r->v[i].id, id))
                        return &r->v[i];
        return NULL;
}

/* An ID that is derived from its key reveals a damaged or substituted key before an API server uses it. */
static bool derive_id(struct keyring_key *key) {
        uint8_t hash[EVP_MAX_MD_SIZE];

        if (EVP_Digest(key->secret, sizeof key->secret, hash, NULL, EVP_sha256(), NULL) != 1)
                return false;
        key->id.v[0] = 'k';
        hex_encode(hash, KEY_ID_BYTES, key->id.v + 1);
        return true;
}

static bool add(struct keyring *r, const struct keyring_key *key) {
        if (!find(r, key->id) && r->n < ARRAY_SIZE(r->v))
                r->v[r->n++] = *key;
        return find(r, key->id) != NULL;
}

int keyring_generate(struct keyring *r, struct key_id *ret, struct error *e) {
        struct keyring_key key = { 0 };
        bool made = RAND_priv_bytes(key.secret, sizeof key.secret) == 1 && derive_id(&key) && add(r, &key);

        *ret = key.id;
        secret_wipe(&key, sizeof key);
        return made ? 0 : error_set(e, EXIT_FAILED, "failed to generate an encryption key");
}

/* `id` is NULL if any key is welcome. */
static bool add_hex(struct keyring *r, const struct key_id *id, const char *text) {
        struct keyring_key key = { 0 };
        char hex[HEX + 1];
        bool added;

        if (!text || strnlen(text, HEX) != HEX || text[HEX + strspn(text + HEX, " \r\n")])
                return false;
        snprintf(hex, sizeof hex, "%.*s", HEX, text);
        added = hex_decode(hex, key.secret, sizeof key.secret) == 0 && derive_id(&key) &&
                (!id || key_id_same(*id, key.id)) && add(r, &key);
        secret_wipe(hex, sizeof hex);
        secret_wipe(&key, sizeof key);
        return added;
}

bool keyring_add_text(struct keyring *r, struct key_id id, const char *text) {
        return add_hex(r, &id, text);
}

const struct key_id *keyring_missing(const struct keyring *r, const struct key_state *s) {
        for (size_t i = 0; i < s->n; i++)
                if (!key_id_is_identity(s->v[i]) && !find(r, s->v[i]))
                        return &s->v[i];
        return NULL;
}

/* secretbox is used because aesgcm needs a new key every 200,000 writes, and aescbc is not authenticated. The
 * first key of the first provider encrypts new writes. */
char *keyring_render(const struct keyring *r, const struct key_state *s) {
        static const char identity[] = "  - identity: {}\n";
        const bool plain = key_id_is_identity(s->v[0]);
        char *text = keyring_missing(r, s) ? NULL : malloc(FILE_MAX), *end;

        if (!text)
                return NULL;
        end = stpcpy(text, "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n"
                           "resources:\n- resources: [secrets]\n  providers:\n");
        end = stpcpy(end, plain ? identity : "");
        end = stpcpy(end, key_state_is_off(s) ? "" : "  - secretbox:\n      keys:\n");
        for (size_t i = 0; i < s->n; i++) {
                const struct keyring_key *key = find(r, s->v[i]);

                if (!key)
                        continue;
                end = stpcpy(stpcpy(stpcpy(end, "      - name: "), key->id.v), "\n        secret: \"");
                base64_encode(key->secret, sizeof key->secret, end);
                end = stpcpy(end + BASE64, "\"\n");
        }
        (void)stpcpy(end, !plain && key_state_accepts(s, KEY_STATE_OFF.v[0]) ? identity : "");
        return text;
}

json_t *keyring_to_json(const struct keyring *r) {
        CLEANUP(jread_decref) json_t *list = json_array();
        char hex[HEX + 1];
        int failed = 0;

        for (size_t i = 0; i < r->n; i++) {
                hex_encode(r->v[i].secret, RING_KEY_SIZE, hex);
                failed |= json_array_append_new(list, json_string(hex));
        }
        secret_wipe(hex, sizeof hex);
        if (failed)
                return NULL;
        return r->n_signers
                       ? json_pack("{s:O, s:o}", "encryption", list, "signers", keyring_signers_to_json(r))
                       : json_pack("{s:O}", "encryption", list);
}

int keyring_from_json(const json_t *o, struct keyring *ret) {
        const json_t *list = json_object_get(o, "encryption");

        if (!json_is_array(list))
                return -EBADMSG;
        for (size_t i = 0; i < json_array_size(list); i++)
                if (!add_hex(ret, NULL, json_string_value(json_array_get(list, i))))
                        return -EBADMSG;
        return keyring_signers_from_json(json_object_get(o, "signers"), ret);
}

/* ---- files ---- */

bool keyring_key_path(const char *cert_dir, struct key_id id, char out[PATH_MAX]) {
        return snprintf(out, PATH_MAX, "%s/" KEY_RING_DIR "/encryption-%s.key", cert_dir, id.v) < PATH_MAX;
}

/* Returns NULL if the file cannot be read. */
static char *read_text(const char *root, const char *path) {
        char *text;

        return root_load(root, path, FILE_MAX, &text, NULL) == 0 ? text : NULL;
}

void keyring_load(const char *root, const char *cert_dir, const struct key_state *s, struct keyring *ret) {
        for (size_t i = 0; i < s->n; i++) {
                CLEANUP(secret_freep) char *text = NULL;
                char path[PATH_MAX];

                if (!key_id_is_identity(s->v[i]) && keyring_key_path(cert_dir, s->v[i], path))
                        text = read_text(root, path);
                (void)keyring_add_text(ret, s->v[i], text);
        }
}

/* Returns 1 if the file was written, or 0 if it already had this text. */
static int put(const char *root, const char *cert_dir, const char *path, const char *text, struct error *e) {
        CLEANUP(secret_freep) char *old = read_text(root, path);
        char real[PATH_MAX];
        int r;

        if (old && strlen(old) == strlen(text) && CRYPTO_memcmp(old, text, strlen(text)) == 0)
                return 0;
        if ((r = root_path_below(real, root, cert_dir, KEY_RING_DIR)) < 0 ||
            (r = file_mkdir_p(real, 0700)) < 0 || (r = root_path(real, root, path)) < 0 ||
            (r = file_write_text(real, 0600, text)) < 0)
                return error_errno(e, r, path, "failed to write");
        return 1;
}

int keyring_store(const char *root, const char *cert_dir, const struct keyring *r, struct error *e) {
        char path[PATH_MAX], text[HEX + 2] = "";
        int k = 0;

        for (size_t i = 0; i < r->n && k >= 0; i++) {
                hex_encode(r->v[i].secret, RING_KEY_SIZE, text);
                text[HEX] = '\n';
                k = keyring_key_path(cert_dir, r->v[i].id, path)
                            ? put(root, cert_dir, path, text, e)
                            : error_errno(e, -ENAMETOOLONG, cert_dir, "failed to write a key");
        }
        secret_wipe(text, sizeof text);
        return k < 0 ? k : keyring_store_signers(root, cert_dir, r, e);
}

int keyring_install(const char *root, const char *cert_dir, const struct key_state *s, struct error *e) {
        CLEANUP(keyring_done) struct keyring ring = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        const struct key_id *missing;
        char path[PATH_MAX];

        if (key_state_is_off(s))
                return 0;
        keyring_load(root, cert_dir, s, &ring);
        if ((missing = keyring_missing(&ring, s))) {
                (void)keyring_key_path(cert_dir, *missing, path);
                return error_file(e, -ENOKEY, path,
                                  "the encryption key is missing or damaged. Copy the file from another "
                                  "master or from a snapshot");
        }
        if (!key_state_path(s, cert_dir, path))
                return error_errno(e, -ENAMETOOLONG, cert_dir,
                                   "failed to write the encryption configuration");
        return (text = keyring_render(&ring, s)) ? put(root, cert_dir, path, text, e) : error_memory(e);
}

/* ---- CAs and service account keys ---- */

const struct pki_authority *keyring_signer(const struct keyring *r, struct pki_id id) {
        for (size_t i = 0; i < r->n_signers; i++)
                if (pki_id_same(r->signers[i].id, id))
                        return &r->signers[i];
        return NULL;
}

bool keyring_take_signer(struct keyring *r, struct pki_authority *a) {
        if (keyring_signer(r, a->id))
                return true;
        if (r->n_signers == ARRAY_SIZE(r->signers))
                return false;
        r->signers[r->n_signers++] = *a;
        *a = (struct pki_authority){ 0 };
        return true;
}

/* Returns NULL if the i-th signer of `to` is not needed. */
static const struct pki_id *needed(const struct rotations *from, const struct rotations *to, size_t i) {
        const struct rotation *r = &to->v[i / 2];

        if (r->stage == ROTATION_NONE || (from && rotation_same(&from->v[i / 2], r)))
                return NULL;
        return i % 2 ? &r->new : &r->old;
}

void keyring_load_signers(const char *root, const char *cert_dir, const struct rotations *from,
                          const struct rotations *to, struct keyring *ret) {
        const struct pki_params p = { .root = root, .cert_dir = cert_dir };

        for (size_t i = 0; i < ARRAY_SIZE(ret->signers); i++) {
                CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
                const struct pki_id *id = needed(from, to, i);

                if (id && pki_authority_load(&p, *id, &a, NULL) == 0)
                        (void)keyring_take_signer(ret, &a);
        }
}

const struct pki_id *keyring_missing_signer(const struct keyring *r, const struct rotations *from,
                                            const struct rotations *to) {
        for (size_t i = 0; i < ARRAY_SIZE(r->signers); i++) {
                const struct pki_id *id = needed(from, to, i);

                if (id && !keyring_signer(r, *id))
                        return id;
        }
        return NULL;
}

json_t *keyring_signers_to_json(const struct keyring *r) {
        CLEANUP(jread_decref) json_t *list = json_array();

        for (const struct pki_authority *a = r->signers; a < r->signers + r->n_signers; a++)
                if (json_array_append_new(list, json_pack("{s:s, s:s*, s:s*}", "public", a->public, "key",
                                                          a->key, "cross", a->cross)) < 0)
                        return NULL;
        return TAKE_PTR(list);
}

int keyring_signers_from_json(const json_t *list, struct keyring *ret) {
        if (list && (!json_is_array(list) || json_array_size(list) > ARRAY_SIZE(ret->signers)))
                return -EBADMSG;
        for (size_t i = 0; i < json_array_size(list); i++) {
                CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
                const char *public, *key = NULL, *cross = NULL;

                if (json_unpack(json_array_get(list, i), "{s:s, s?:s, s?:s}", "public", &public, "key", &key,
                                "cross", &cross) < 0 ||
                    pki_authority_parse(public, key, cross, &a) < 0 || !keyring_take_signer(ret, &a))
                        return -EBADMSG;
        }
        return 0;
}

int keyring_store_signers(const char *root, const char *cert_dir, const struct keyring *r, struct error *e) {
        const struct pki_params p = { .root = root, .cert_dir = cert_dir };
        struct pki_error why = { 0 };

        for (size_t i = 0; i < r->n_signers; i++)
                if (pki_authority_store(&p, &r->signers[i], &why) < 0)
                        return error_from_pki(e, EXIT_FAILED, &why);
        return 0;
}
