#include "pki/authority.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/pair.h"
#include "pki/table.h"
#include <errno.h>

void pki_authority_done(struct pki_authority *a) {
        free(a->public);
        secret_free(a->key);
        free(a->cross);
        *a = (struct pki_authority){ 0 };
}

/* ---- parsing ---- */

static int id_of_bytes(unsigned char *der, int size, struct pki_id *ret) {
        unsigned char hash[EVP_MAX_MD_SIZE];
        bool ok = size > 0 && EVP_Digest(der, (size_t)size, hash, NULL, EVP_sha256(), NULL) == 1;

        OPENSSL_free(der);
        if (ok)
                hex_encode(hash, PKI_ID_DIGITS / 2, ret->v);
        return pki_result(ok, -ENOMEM);
}

int authority_id_of(const X509 *crt, struct pki_id *ret) {
        unsigned char *der = NULL;
        int size = i2d_X509(crt, &der);

        return id_of_bytes(der, size, ret);
}

/* Sets a->public and a->id, and returns the public key. */
static int parse_public(const char *text, struct pki_authority *a, EVP_PKEY **ret) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        unsigned char *der = NULL;
        int r, size;

        if (pki_cert_from_pem(text, strlen(text), &crt) == 0) {
                if (!(*ret = X509_get_pubkey(crt)))
                        return pki_result(false, -EINVAL);
                if ((r = authority_id_of(crt, &a->id)) < 0)
                        return r;
                return pki_cert_to_pem(crt, &a->public);
        }
        if (pki_key_public_from_pem(text, strlen(text), ret) < 0)
                return -EINVAL;
        size = i2d_PUBKEY(*ret, &der);
        if ((r = id_of_bytes(der, size, &a->id)) < 0)
                return r;
        return pki_key_public_to_pem(*ret, &a->public);
}

static int parse_key(const char *text, const EVP_PKEY *public, char **ret) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;

        if (pki_key_from_pem(text, strlen(text), &key) < 0 || EVP_PKEY_eq(public, key) != 1)
                return pki_result(false, -EINVAL);
        return pki_key_to_pem(key, ret);
}

static int parse_cross(const char *text, const EVP_PKEY *public, char **ret) {
        CLEANUP(X509_freep) X509 *crt = NULL;

        if (pki_cert_from_pem(text, strlen(text), &crt) < 0 || !X509_get0_pubkey(crt) ||
            EVP_PKEY_eq(public, X509_get0_pubkey(crt)) != 1)
                return pki_result(false, -EINVAL);
        return pki_cert_to_pem(crt, ret);
}

static int parse_parts(const char *public, const char *key, const char *cross, struct pki_authority *ret) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *public_key = NULL;
        int r;

        if ((r = parse_public(public, ret, &public_key)) < 0)
                return r;
        if (key) {
                if ((r = parse_key(key, public_key, &ret->key)) < 0)
                        return r;
        }
        if (!cross)
                return 0;
        return parse_cross(cross, public_key, &ret->cross);
}

int pki_authority_parse(const char *public, const char *key, const char *cross, struct pki_authority *ret) {
        int r;

        *ret = (struct pki_authority){ 0 };
        if ((r = parse_parts(public, key, cross, ret)) < 0)
                pki_authority_done(ret);
        return r;
}

/* ---- the key ring ---- */

bool pki_authority_path(const struct pki_params *p, struct pki_id id, const char *ending,
                        char out[PATH_MAX]) {
        return snprintf(out, PATH_MAX, "%s%s/" PKI_RING_DIR "/" PKI_AUTHORITY_PREFIX "%s.%s", p->root,
                        p->cert_dir, id.v, ending) < PATH_MAX;
}

int authority_read(const char *path, char **ret, struct pki_error *e) {
        int r = file_read(path, PKI_MAX_FILE, ret, NULL);

        return r < 0 && r != -ENOENT ? pki_fail_errno(e, r, path, "read") : 0;
}

static int read_part(const struct pki_params *p, struct pki_id id, const char *ending, char **ret,
                     struct pki_error *e) {
        char path[PATH_MAX];

        if (!pki_authority_path(p, id, ending, path))
                return pki_fail(e, -ENAMETOOLONG, p->cert_dir, NULL, "the path is too long");
        return authority_read(path, ret, e);
}

int pki_authority_load(const struct pki_params *p, struct pki_id id, struct pki_authority *ret,
                       struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority raw = { 0 };
        char path[PATH_MAX];
        int r;

        *ret = (struct pki_authority){ 0 };
        if ((r = read_part(p, id, PKI_AUTHORITY_PUBLIC, &raw.public, e)) < 0 ||
            (r = read_part(p, id, PKI_AUTHORITY_KEY, &raw.key, e)) < 0 ||
            (r = read_part(p, id, PKI_AUTHORITY_CROSS, &raw.cross, e)) < 0)
                return r;
        if (raw.public && pki_authority_parse(raw.public, raw.key, raw.cross, ret) == 0 &&
            pki_id_same(ret->id, id))
                return 0;
        pki_authority_done(ret);
        (void)pki_authority_path(p, id, "*", path);
        return pki_fail(e, -ENOKEY, path, "copy the files from another master or from a snapshot",
                        "the key is missing or damaged");
}

static int write_part(const struct pki_params *p, struct pki_id id, const char *ending, const char *text,
                      struct pki_error *e) {
        char path[PATH_MAX];

        if (!pki_authority_path(p, id, ending, path))
                return pki_fail(e, -ENAMETOOLONG, p->cert_dir, NULL, "the path is too long");
        if (!text)
                return 0;
        return pki_put(path, 0600, (gid_t)-1, text, true, e);
}

int authority_make_keyring(const struct pki_params *p, char out[PATH_MAX], struct pki_error *e) {
        int r = -ENAMETOOLONG;

        if (snprintf(out, PATH_MAX, "%s%s/" PKI_RING_DIR, p->root, p->cert_dir) < PATH_MAX)
                r = file_mkdir_p(out, 0700);
        return r < 0 ? pki_fail_errno(e, r, out, "create the directory") : 0;
}

int pki_authority_store(const struct pki_params *p, const struct pki_authority *a, struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority there = { 0 };
        char dir[PATH_MAX];
        int r;

        if (pki_authority_load(p, a->id, &there, NULL) == 0 && (there.key || !a->key) &&
            (there.cross || !a->cross))
                return 0;
        if ((r = authority_make_keyring(p, dir, e)) < 0 ||
            (r = write_part(p, a->id, PKI_AUTHORITY_KEY, a->key, e)) < 0 ||
            (r = write_part(p, a->id, PKI_AUTHORITY_CROSS, a->cross, e)) < 0)
                return r;
        /* Last, because a public file without its key would load as an external CA. */
        return write_part(p, a->id, PKI_AUTHORITY_PUBLIC, a->public, e);
}

/* ---- the files in use ---- */

int authority_files(const struct pki_params *p, enum pki_kind kind, struct authority_files *ret,
                    struct pki_error *e) {
        const struct pki_row *row = pki_row_find(pki_kind_row(kind));

        if (pki_row_path(row, p, pki_row_crt(row), ret->public) < 0 ||
            pki_row_path(row, p, pki_row_key(row), ret->key) < 0)
                return pki_fail(e, -ENAMETOOLONG, p->cert_dir, NULL, "the path is too long");
        return 0;
}

const char *authority_next_block(const char *text) {
        const char *first = strstr(text, "-----BEGIN ");

        return first ? strstr(first + 1, "-----BEGIN ") : NULL;
}

int pki_authority_current(const struct pki_params *p, enum pki_kind kind, bool alone,
                          struct pki_authority *ret, struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority raw = { 0 }, stored = { 0 };
        struct authority_files files;
        int r;

        *ret = (struct pki_authority){ 0 };
        if ((r = authority_files(p, kind, &files, e)) < 0 ||
            (r = authority_read(files.public, &raw.public, e)) < 0 ||
            (r = authority_read(files.key, &raw.key, e)) < 0)
                return r;
        if (!raw.public || (!raw.key && kind == PKI_KIND_SERVICE_ACCOUNT))
                return pki_fail(e, -ENOENT, raw.public ? files.key : files.public,
                                "copy it from another master", "the file is missing");
        if (alone && authority_next_block(raw.public))
                return pki_fail(e, -EINVAL, files.public, "keep only the first one, on every master",
                                "the file has several entries, and a rotation would remove the others");
        if (pki_authority_parse(raw.public, raw.key, NULL, ret) < 0)
                return pki_fail(e, -EINVAL, files.public, "copy both files from another master",
                                "the file is damaged, or it does not match %s", files.key);
        if (pki_authority_load(p, ret->id, &stored, NULL) == 0)
                ret->cross = TAKE_PTR(stored.cross);
        return 0;
}

/* etcd's CA file is one level below the certificates directory. */
bool authority_is_in_keyring(const char *ca_path, const X509 *ca) {
        const char *slash = strrchr(ca_path, '/');
        char path[PATH_MAX];
        struct pki_id id;

        if (!slash || authority_id_of(ca, &id) < 0)
                return false;
        for (const char *const *up = (const char *const[]){ "", "/..", NULL }; *up; up++)
                if (snprintf(path, sizeof path,
                             "%.*s%s/" PKI_RING_DIR "/" PKI_AUTHORITY_PREFIX "%s." PKI_AUTHORITY_PUBLIC,
                             (int)(slash - ca_path), ca_path, *up, id.v) < (int)sizeof path &&
                    access(path, F_OK) == 0)
                        return true;
        return false;
}
