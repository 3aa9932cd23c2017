/* Where what was renewed goes, and where the file before it stays. */
#include "pki/fail.h"
#include "pki/file.h"
#include "pki/key.h"
#include "pki/kubeconfig.h"
#include "pki/kubelet.h"
#include "pki/renew_priv.h"
#include <errno.h>

enum { DAY_S = 86400 };

static int keep_before(const struct renewal *r, struct pki_error *e) {
        const char *ending = r->row->dir == PKI_KUBE_DIR ? "" : ".crt";
        char path[PATH_MAX];
        int k;

        snprintf(path, sizeof path, "%s%s", r->x.p->root, PKI_BEFORE_DIR);
        if ((k = pki_mkdir_p(path, 0700)) < 0)
                return pki_fail_errno(e, k, path, "made");
        snprintf(path, sizeof path, "%s%s/%s%s", r->x.p->root, PKI_BEFORE_DIR, r->title, ending);
        k = pki_file_write(path, 0600, (gid_t)-1, r->text, r->size, 0);
        return k < 0 ? pki_fail_errno(e, k, path, "written") : 0;
}

/* A copy of what is about to end is worth less than a control plane. */
static bool is_spare(const struct renewal *r, int error) {
        return (error == -ENOSPC || error == -EDQUOT || error == -EROFS) &&
               pki_cert_ended(r->pair.crt, r->x.p->now + DAY_S);
}

void renewal_follow(const struct pki_params *p, char path[PATH_MAX]) {
        char real[PATH_MAX];

        if (!*p->root && realpath(path, real))
                snprintf(path, PATH_MAX, "%s", real);
}

int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e) {
        CLEANUP(pki_file_part_done) struct pki_file_part part = PKI_FILE_PART;
        size_t size = strlen(text);
        int k = pki_file_begin(&part, path, 0600, 0);

        for (ssize_t n; k == 0 && size > 0; text += n, size -= (size_t)n)
                if ((n = write(part.fd, text, size)) < 0) {
                        k = errno == EINTR ? 0 : -errno;
                        n = 0;
                }
        if (k == 0 &&
            (fchown(part.fd, st->st_uid, st->st_gid) < 0 || fchmod(part.fd, st->st_mode & 07777) < 0))
                k = -errno;
        if (k == 0)
                k = pki_file_end(&part);
        return k < 0 ? pki_fail_errno(e, k, path, "written") : PKI_RENEW_DONE;
}

int renewal_replace(const struct renewal *r, const char *text, struct pki_error *e) {
        CLEANUP(pki_wipe_freep) char *now = NULL;
        size_t n;
        int k = keep_before(r, e);

        if (k < 0 && !is_spare(r, k))
                return k;
        if (pki_file_read(r->path, PKI_MAX_FILE, &now, &n) < 0 || n != r->size ||
            memcmp(now, r->text, n) != 0)
                return pki_fail(e, -EAGAIN, r->path, "run this again",
                                "was changed by somebody else meanwhile");
        return renewal_put(r->path, &r->st, text, e);
}

static int put_embedded(const struct renewal *r, X509 *crt, const EVP_PKEY *key, struct pki_error *e) {
        CLEANUP(pki_wipe_freep) char *key_pem = NULL, *text = NULL;
        CLEANUP(freep) char *crt_pem = NULL;
        char why[200] = "out of memory";
        int k;

        if (pki_cert_to_pem(crt, &crt_pem) < 0 || (key && pki_key_to_pem(key, &key_pem) < 0))
                return pki_fail_crypto(e, r->path, "writing a certificate");
        if ((k = pki_kubeconfig_replace(r->text, r->size, crt_pem, key_pem, &text, why)) < 0)
                return pki_fail(e, k, r->path, NULL, "%s", why);
        return renewal_replace(r, text, e);
}

/* The next file of those that the kubelet rotates, and the link to it. */
int renewal_put_conf(struct renewal *r, EVP_PKEY **key, X509 **crt, struct pki_error *e) {
        struct pki_pair next = r->pair;
        int k;

        if (!*r->pair.crt_path)
                return put_embedded(r, *crt, *key, e);
        if (!*key) {
                EVP_PKEY_up_ref(r->pair.key);
                *key = r->pair.key;
        }
        next.key = NULL;
        next.crt = NULL;
        if ((k = pki_kubelet_next(r->x.p, &next, e)) < 0)
                return k;
        next.key = TAKE_PTR(*key);
        next.crt = TAKE_PTR(*crt);
        next.new_crt = true;
        k = pki_kubelet_write(&r->x, &next, e);
        pki_pair_done(&next);
        return k < 0 ? k : PKI_RENEW_DONE;
}
