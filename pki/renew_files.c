/* Replacement of renewed files, and backups of their previous versions. */
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/renew_priv.h"
#include "pki/signer.h"
#include <errno.h>

enum { DAY_S = 86400 };

static int fail_missing(const struct renewal *r, struct pki_error *e) {
        char remedy[256], request[PATH_MAX];

        if (pki_has_foreign_issuer(r->run.p, r->row, NULL) &&
            pki_row_path(r->row, r->run.p, "csr", request) == 0 && access(request, F_OK) == 0)
                snprintf(remedy, sizeof remedy, "have the external CA sign %.200s", request);
        else
                snprintf(remedy, sizeof remedy, "run `triarch init phase %s %s` to create it",
                         r->row->dir == PKI_KUBE_DIR ? "kubeconfig" : "certs",
                         r->row->dir == PKI_TRIARCH_DIR ? "triarch" : r->row->name);
        return pki_fail(e, -ENOENT, r->path, r->row->dir == PKI_KUBELETS_DIR ? NULL : remedy,
                        "the file is missing");
}

int renewal_read(struct renewal *r, struct pki_error *e) {
        int k;

        secret_free(TAKE_PTR(r->text));
        renewal_follow(r->run.p, r->path);
        k = file_read_stat(r->path, PKI_MAX_FILE, &r->text, &r->size, &r->st);
        if (k == -ENOENT)
                return fail_missing(r, e);
        return k < 0 ? pki_fail_errno(e, k, r->path, "read") : 0;
}

static int write_backup(const struct renewal *r, struct pki_error *e) {
        const char *ending = r->holds_crt ? ".crt" : "";
        char path[PATH_MAX];
        int k;

        snprintf(path, sizeof path, "%s%s", r->run.p->root, PKI_BEFORE_DIR);
        if ((k = file_mkdir_p(path, 0700)) < 0)
                return pki_fail_errno(e, k, path, "create the directory");
        snprintf(path, sizeof path, "%s%s/%s%s", r->run.p->root, PKI_BEFORE_DIR, r->title, ending);
        k = file_write(path, 0600, (gid_t)-1, r->text, r->size, 0);
        return k < 0 ? pki_fail_errno(e, k, path, "write") : 0;
}

/* Returns true if the renewal may continue without a backup. Keeping the control plane running matters
 * more than a copy of a certificate that is about to expire. */
static bool can_skip_backup(const struct renewal *r, int error) {
        return (error == -ENOSPC || error == -EDQUOT || error == -EROFS) &&
               (!r->pair.crt || pki_cert_expired(r->pair.crt, r->run.p->now + DAY_S));
}

void renewal_follow(const struct pki_params *p, char path[PATH_MAX]) {
        char real[PATH_MAX];

        if (!*p->root && realpath(path, real))
                snprintf(path, PATH_MAX, "%s", real);
}

int renewal_fill(struct file_part *part, const char *path, const struct stat *st, const char *text) {
        size_t size = strlen(text);
        int k = file_begin(part, path, 0600, 0);

        for (ssize_t n; k == 0 && size > 0; text += n, size -= (size_t)n)
                if ((n = write(part->fd, text, size)) < 0) {
                        k = errno == EINTR ? 0 : -errno;
                        n = 0;
                }
        if (k == 0 &&
            (fchown(part->fd, st->st_uid, st->st_gid) < 0 || fchmod(part->fd, st->st_mode & 07777) < 0))
                k = -errno;
        return k;
}

int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e) {
        CLEANUP(file_part_done) struct file_part part = FILE_PART;
        int k = renewal_fill(&part, path, st, text);

        if (k == 0)
                k = file_end(&part);
        return k < 0 ? pki_fail_errno(e, k, path, "write") : PKI_RENEW_DONE;
}

int renewal_replace(const struct renewal *r, const char *text, struct pki_error *e) {
        CLEANUP(secret_freep) char *now = NULL;
        size_t n;
        int k = r->backed_up ? 0 : write_backup(r, e);

        if (k < 0 && !can_skip_backup(r, k))
                return k;
        if (file_read(r->path, PKI_MAX_FILE, &now, &n) < 0 || n != r->size || memcmp(now, r->text, n) != 0)
                return pki_fail(e, -EAGAIN, r->path, "run the command again",
                                "another process changed the file during the renewal");
        return renewal_put(r->path, &r->st, text, e);
}

int renewal_replace_crt(const struct renewal *r, X509 *crt, struct pki_error *e) {
        static const char end_line[] = "-----END CERTIFICATE-----";
        const char *begin = strstr(r->text, "-----BEGIN CERTIFICATE-----"),
                   *key = strstr(r->text, "PRIVATE KEY");
        const char *end = begin ? strstr(begin, end_line) : NULL, *rest = "";
        CLEANUP(secret_freep) char *text = NULL;
        CLEANUP(freep) char *pem = NULL;

        /* The kubelet appends its own throwaway CA, which the new certificate does not need. */
        if (end && !pki_signed_by_kubelet(r->pair.crt))
                rest = end + strlen(end_line) + strspn(end + strlen(end_line), "\r\n");
        if (pki_cert_to_pem(crt, &pem) < 0 ||
            asprintf(&text, "%.*s%s%s", begin && key && key < begin ? (int)(begin - r->text) : 0, r->text,
                     pem, rest) < 0)
                return pki_fail_crypto(e, r->path, "encode a certificate");
        return renewal_replace(r, text, e);
}
