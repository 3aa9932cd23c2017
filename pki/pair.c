#include "pki/pair.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/text.h"
#include <errno.h>

void pki_report(const struct pki_run *run, bool made, const char *path) {
        if (run->report)
                run->report(run->userdata, made ? PKI_MADE : PKI_KEPT, path + strlen(run->p->root));
}

void pki_pair_done(struct pki_pair *pair) {
        EVP_PKEY_free(pair->key);
        X509_free(pair->crt);
        pair->key = NULL;
        pair->crt = NULL;
}

int pki_pair_public_to_pem(const struct pki_pair *pair, char **ret) {
        if (pair->crt)
                return pki_cert_to_pem(pair->crt, ret);
        return pki_key_public_to_pem(pair->key, ret);
}

static int read_text(const char *path, char **ret, size_t *ret_size, struct pki_error *e) {
        int r = file_read(path, PKI_MAX_FILE, ret, ret_size);

        if (r == -ENOENT)
                return pki_fail(e, r, path, NULL, "the file is missing");
        if (r == -EINVAL)
                return pki_fail(e, r, path, NULL, "not a regular file");
        if (r == 0 && !pki_text_is_plain(*ret, *ret_size)) { /* kube-apiserver would not find the PEM in it */
                secret_wipe(*ret, *ret_size);                /* the caller wipes only up to the first NUL */
                return pki_fail(e, -EINVAL, path, "save it as ASCII, or as UTF-8 without a byte-order mark",
                                "the file starts with a byte-order mark or is UTF-16, which is common for "
                                "files saved on Windows");
        }
        return r < 0 ? pki_fail_errno(e, r, path, "read") : 0;
}

int pki_load_key(const char *path, mode_t mode, EVP_PKEY **ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        size_t n;
        int r = read_text(path, &text, &n, e);

        if (r < 0)
                return r;
        if ((r = pki_check_private(path, mode, e)) < 0)
                return r;
        r = pki_key_from_pem(text, n, ret);
        if (r == -EINVAL)
                return pki_fail(e, r, path, "restore the correct key",
                                "the file contains no unencrypted private key in PEM format");
        if (r == -EOPNOTSUPP)
                return pki_fail(e, -EINVAL, path, "replace it with an ECDSA or RSA key",
                                "the key uses an unsupported algorithm");
        return r < 0 ? pki_fail_crypto(e, path, "read a key") : 0;
}

int pki_load_cert(const char *path, X509 **ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL; /* the file may also contain the key */
        size_t n;
        int r = read_text(path, &text, &n, e);

        if (r < 0)
                return r;
        r = pki_cert_from_pem(text, n, ret);
        if (r == -EINVAL)
                return pki_fail(e, r, path, "restore the correct certificate, or remove the file",
                                "the file contains no certificate in PEM format");
        return r < 0 ? pki_fail_crypto(e, path, "read a certificate") : 0;
}

int pki_pair_load(struct pki_pair *pair, struct pki_error *e) {
        int r = pki_load_key(pair->key_path, pair->key_mode, &pair->key, e);

        if (r < 0 && r != -ENOENT)
                return r;
        r = pki_load_cert(pair->crt_path, &pair->crt, e);
        if (r < 0 && r != -ENOENT)
                return r;
        pair->lost_key = pair->crt && !pair->key;
        if (pair->crt && pair->key)
                return pki_check_key_fits(pair->crt, pair->key, pair->crt_path, pair->key_path, e);
        return 0;
}

static int load_public(const char *path, EVP_PKEY **ret, struct pki_error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t n;
        int r = file_read(path, PKI_MAX_FILE, &text, &n);

        if (r == -ENOENT)
                return r;
        if (r < 0)
                return pki_fail_errno(e, r, path, "read");
        if (pki_key_public_from_pem(text, n, ret) < 0)
                return pki_fail(e, -EINVAL, path,
                                "remove the file so that triarch can recreate it from sa.key",
                                "the file contains no public key in PEM format");
        return 0;
}

int pki_pair_load_keys(struct pki_pair *pair, struct pki_error *e) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *pub = NULL;
        int r = pki_load_key(pair->key_path, pair->key_mode, &pair->key, e);

        if (r < 0 && r != -ENOENT)
                return r;
        r = load_public(pair->crt_path, &pub, e);
        if (r < 0 && r != -ENOENT)
                return r;
        pair->new_crt = !pub;
        if (pub && !pair->key)
                return pki_fail(e, -EINVAL, pair->key_path,
                                "copy it from another master, or remove sa.pub if this is a new cluster",
                                "the private key is missing and cannot be recreated, because its public key "
                                "%s exists",
                                pair->crt_path);
        if (pub && EVP_PKEY_eq(pub, pair->key) != 1)
                return pki_fail(e, -EINVAL, pair->crt_path,
                                "remove the file so that triarch can recreate it from sa.key",
                                "the public key does not match %s", pair->key_path);
        return 0;
}

int pki_put(const char *path, mode_t mode, gid_t gid, const char *text, bool replace, struct pki_error *e) {
        char dir[PATH_MAX];
        char *slash;
        int r;

        snprintf(dir, sizeof dir, "%s", path);
        slash = strrchr(dir, '/');
        if (slash && slash != dir) {
                *slash = '\0';
                r = file_mkdir_p(dir, 0755);
                if (r < 0)
                        return pki_fail_errno(e, r, dir, "create the directory");
        }
        r = file_write(path, mode, gid, text, strlen(text), replace ? 0 : FILE_EXCL);
        if (r == -EEXIST)
                return pki_fail(e, r, path, "run the command again",
                                "another process created the file at the same time");
        return r < 0 ? pki_fail_errno(e, r, path, "write") : 0;
}

static int put_key(const struct pki_pair *pair, struct pki_error *e) {
        CLEANUP(secret_freep) char *pem = NULL;

        if (pki_key_to_pem(pair->key, &pem) < 0)
                return pki_fail_crypto(e, pair->key_path, "encode a key");
        return pki_put(pair->key_path, pair->key_mode, pair->key_gid, pem, false, e);
}

/* Writes the certificate or public key. An existing certificate is replaced if it has expired or its key
 * is lost, because it is useless then. */
static int put_crt(const struct pki_pair *pair, struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;

        if (pki_pair_public_to_pem(pair, &pem) < 0)
                return pki_fail_crypto(e, pair->crt_path, "encode a certificate");
        return pki_put(pair->crt_path, pair->crt ? 0644 : 0600, (gid_t)-1, pem, pair->lost_key || pair->ended,
                       e);
}

/* Reports the contents of a certificate in a dry run. */
static int show_crt(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e) {
        CLEANUP(freep) char *text = NULL;

        if (pki_cert_describe(pair->crt, &text) < 0)
                return pki_fail_crypto(e, pair->crt_path, "describe a certificate");
        if (run->report)
                run->report(run->userdata, PKI_TEXT, text);
        return 0;
}

int pki_pair_write_key(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e) {
        int r;

        if (!pair->key) /* an external CA */
                return 0;
        if (pair->new_key && !run->p->dry_run) {
                if ((r = put_key(pair, e)) < 0)
                        return r;
        }
        pki_report(run, pair->new_key, pair->key_path);
        return 0;
}

int pki_pair_write(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e) {
        int r;

        /* The key comes first. After a power loss it gets a new certificate, but a lost key cannot be
         * recreated. */
        if ((r = pki_pair_write_key(run, pair, e)) < 0)
                return r;
        if (pair->new_crt && !run->p->dry_run) {
                if ((r = put_crt(pair, e)) < 0)
                        return r;
        }
        pki_report(run, pair->new_crt, pair->crt_path);
        if (pair->new_crt && pair->crt && run->p->dry_run)
                return show_crt(run, pair, e);
        return 0;
}

int pki_cert_algorithm(const char *crt_path, enum pki_alg *ret) {
        static const struct {
                const char *type;
                int bits;
        } keys[] = {
                [PKI_ECDSA_P256] = { "EC", 256 }, [PKI_ECDSA_P384] = { "EC", 384 },
                [PKI_RSA_2048] = { "RSA", 2048 }, [PKI_RSA_3072] = { "RSA", 3072 },
                [PKI_RSA_4096] = { "RSA", 4096 },
        };
        CLEANUP(X509_freep) X509 *crt = NULL;
        const EVP_PKEY *key;
        int r = pki_load_cert(crt_path, &crt, NULL);

        if (r < 0)
                return r;
        key = X509_get0_pubkey(crt);
        for (size_t i = 0; key && i < ARRAY_SIZE(keys); i++)
                if (EVP_PKEY_is_a(key, keys[i].type) && EVP_PKEY_get_bits(key) == keys[i].bits) {
                        *ret = (enum pki_alg)i;
                        return 0;
                }
        return pki_result(false, -EOPNOTSUPP);
}
