#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/pair.h"
#include "pki/renew_priv.h"
#include <errno.h>
#include <sys/stat.h>

/* Returns true if the certificate matches the current key, which another program may have replaced. */
static bool matches_key(const struct pki_params *p, const struct pki_leaf *leaf, const X509 *crt) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        size_t stem = strlen(leaf->path) - strlen("crt");
        char path[PATH_MAX];

        return snprintf(path, sizeof path, "%s%.*skey", p->root, (int)stem, leaf->path) < (int)sizeof path &&
               pki_load_key(path, PKI_ANY_MODE, &key, NULL) == 0 &&
               EVP_PKEY_eq(X509_get0_pubkey(crt), key) == 1;
}

/* Reads the previous certificate, and checks that it is still usable. */
static int read_backup(const struct pki_params *p, const struct pki_leaf *leaf, char **ret, size_t *ret_size,
                       struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s%s/%s.crt", p->root, PKI_BEFORE_DIR, leaf->name);
        r = file_read(path, PKI_MAX_FILE, ret, ret_size);
        if (r == -ENOENT)
                return pki_fail(e, r, path, NULL, "the previous certificate is missing");
        if (r < 0)
                return pki_fail_errno(e, r, path, "read");
        if ((r = pki_load_cert(path, &crt, e)) < 0)
                return r;
        if (pki_cert_expired(crt, p->now))
                return pki_fail(e, -ENOENT, path, NULL, "the previous certificate has expired");
        return matches_key(p, leaf, crt)
                       ? 0
                       : pki_fail(e, -ENOENT, path, NULL,
                                  "the previous certificate does not match the current key");
}

int pki_renew_undo(const struct pki_params *p, const struct pki_leaf *renewed, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        CLEANUP(freep) char *text = NULL;
        unsigned char hash[sizeof renewed->hash];
        char path[PATH_MAX];
        struct stat st;
        size_t n;
        int r = read_backup(p, renewed, &text, &n, e);

        if (r < 0)
                return r;
        if (snprintf(path, sizeof path, "%s%s", p->root, renewed->path) >= (int)sizeof path)
                return pki_fail(e, -ENAMETOOLONG, renewed->path, NULL, "the path is too long");
        if ((r = pki_load_cert(path, &crt, e)) < 0)
                return r;
        if (X509_digest(crt, EVP_sha256(), hash, NULL) != 1 || memcmp(hash, renewed->hash, sizeof hash) != 0)
                return pki_fail(e, -EAGAIN, path, NULL,
                                "another process has changed the file since the renewal");
        renewal_follow(p, path);
        if (stat(path, &st) < 0)
                return pki_fail_errno(e, -errno, path, "read");
        r = renewal_put(path, &st, text, e);
        return r < 0 ? r : 0;
}
