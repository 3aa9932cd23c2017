#include "agent/state/generation/files.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/rotation_state.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/state/generation/fields.h"
#include "pki/authority.h"
#include "pki/crypt.h"

#define KEY_LABEL "triarch shared files v1"

/* Returns false if the configuration of `g` names no stored set. */
static bool directory_of(const json_t *g, char out[PATH_MAX]) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation_text(g);

        (void)ydocs_parse(text, strlen(text), "", &docs, NULL);
        snprintf(out, PATH_MAX, "%s",
                 field_text(fields_value(fields_document(&docs, "AgentConfiguration"), "files.directory")));
        return file_set_is_stored(out);
}

static json_t *files_in(const json_t *g, const char *dir) {
        json_t *files = json_object_get(g, "files");

        return strcmp(json_text(files, "directory"), dir) ? NULL : files;
}

static int derive_key(const char *root, const struct config *own, uint8_t key[PKI_AEAD_KEY],
                      struct error *e) {
        char path[PATH_MAX];
        int r = root_path_below(path, root, own->cert_dir, "sa.key");

        if (r == 0)
                r = pki_derive_key(path, KEY_LABEL, key);
        return r < 0 ? error_errno(e, r, path, "failed to derive the key for the shared files") : 0;
}

static struct pki_bytes bytes_of(const char *text) {
        return (struct pki_bytes){ text, strlen(text) };
}

static json_t *encrypt_set(const struct file_set *s, const uint8_t key[PKI_AEAD_KEY]) {
        CLEANUP(jread_decref) json_t *o = file_set_to_json(s);
        CLEANUP(secret_freep) char *plain = o ? json_dumps(o, JSON_COMPACT) : NULL;
        size_t size = (plain ? strlen(plain) : 0) + PKI_AEAD_EXTRA;
        CLEANUP(freep) uint8_t *encrypted = malloc(size);
        CLEANUP(freep) char *base64 = malloc(BASE64_LENGTH(size) + 1);

        if (!plain || !encrypted || !base64 ||
            pki_aead_seal(key, bytes_of(s->dir), bytes_of(plain), encrypted) < 0)
                return NULL;
        base64_encode(encrypted, size, base64);
        return json_pack("{s:s, s:s}", "directory", s->dir, "encrypted", base64);
}

static int decrypt_set(const json_t *files, const uint8_t key[PKI_AEAD_KEY], struct file_set *ret) {
        const char *base64 = json_text(files, "encrypted"), *dir = json_text(files, "directory");
        const size_t n = strlen(base64);
        CLEANUP(freep) uint8_t *encrypted = malloc(n + 1);
        CLEANUP(secret_freep) char *plain = calloc(1, n + 1);
        CLEANUP(jread_decref) json_t *o = NULL;
        int size, r;

        if (!encrypted || !plain)
                return -ENOMEM;
        if (n > GENERATION_MAX || (size = base64_decode(base64, n, encrypted, n)) < PKI_AEAD_EXTRA)
                return -EBADMSG;
        if ((r = pki_aead_open(key, bytes_of(dir), (struct pki_bytes){ encrypted, (size_t)size },
                               (uint8_t *)plain)) < 0)
                return r;
        o = jread_parse(plain, strlen(plain));
        return (r = file_set_from_json(o, ret)) == 0 && strcmp(ret->dir, dir) != 0 ? -EBADMSG : r;
}

static int put_files(json_t *g, json_t *files, struct error *e) {
        size_t size;

        if (json_object_set_new(g, "files", files) < 0)
                return error_memory(e);
        if ((size = json_dumpb(g, NULL, 0, JSON_COMPACT)) <= GENERATION_MAX)
                return 0;
        json_object_del(g, "files");
        error_set(e, EXIT_INPUT,
                  "the configuration, patches and shared files take %zu bytes, and the limit is %d. Copy "
                  "large files to each master and mount them with extraVolumes",
                  size, GENERATION_MAX);
        return -E2BIG;
}

static int not_found(const char *dir, struct error *e) {
        return error_file(e, -ENOENT, dir,
                          "the shared files are missing or edited on this master, and etcd has no copy. Copy "
                          "the directory from another master");
}

int generation_files_attach(json_t *g, const struct file_set *given, const struct record *rec,
                            const char *root, const struct config *own, struct error *e) {
        CLEANUP(file_set_done) struct file_set stored = { 0 };
        uint8_t key[PKI_AEAD_KEY];
        char dir[PATH_MAX];
        json_t *files;
        int r;

        if (!directory_of(g, dir))
                return 0;
        /* Encrypting again is preferred to a copy, because the operator may have replaced sa.key. */
        if (!given || strcmp(given->dir, dir) != 0)
                given = file_set_load(root, dir, &stored, e) == 0 ? &stored : NULL;
        if (!given)
                return (files = files_in(rec->current_gen, dir)) || (files = files_in(rec->previous, dir))
                               ? put_files(g, json_incref(files), e)
                               : not_found(dir, e);
        if ((r = derive_key(root, own, key, e)) < 0)
                return r;
        files = encrypt_set(given, key);
        secret_wipe(key, sizeof key);
        return put_files(g, files, e);
}

/* The generation in which a new service account key begins to issue was encrypted with the old one. */
static int decrypt_with_other_key(const json_t *files, const char *root, const struct config *own,
                                  struct file_set *ret) {
        const struct rotations all = rotations_of(own);
        const struct pki_params p = { .root = root, .cert_dir = own->cert_dir };
        uint8_t key[PKI_AEAD_KEY];
        char path[PATH_MAX];
        int r = -EBADMSG;

        file_set_done(ret);
        if (pki_authority_path(&p, rotation_trust(&all.v[PKI_KIND_SERVICE_ACCOUNT]).other, PKI_AUTHORITY_KEY,
                               path) &&
            pki_derive_key(path, KEY_LABEL, key) == 0)
                r = decrypt_set(files, key, ret);
        secret_wipe(key, sizeof key);
        return r;
}

int generation_files(const json_t *g, const char *root, const struct config *own, struct file_set *ret,
                     struct error *e) {
        uint8_t key[PKI_AEAD_KEY];
        char dir[PATH_MAX];
        int r;

        *ret = (struct file_set){ 0 };
        if (!directory_of(g, dir) || file_set_load(root, dir, ret, e) == 0)
                return 0;
        file_set_done(ret);
        if (!files_in(g, dir))
                return not_found(dir, e);
        if ((r = derive_key(root, own, key, e)) < 0)
                return r;
        r = decrypt_set(files_in(g, dir), key, ret);
        secret_wipe(key, sizeof key);
        if (r == 0 || decrypt_with_other_key(files_in(g, dir), root, own, ret) == 0)
                return 0;
        file_set_done(ret);
        return error_file(
                e, r, NULL,
                "failed to decrypt the shared files of generation %lld. Check that %s/sa.key is the "
                "same on all masters",
                (long long)generation_number(g), own->cert_dir);
}
