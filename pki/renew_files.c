/* Replacement of renewed files, and backups of their previous versions. */
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/renew_priv.h"
#include "pki/signer.h"
#include <errno.h>

enum { DAY_S = 86400 };

static int fail_missing(const struct renewal *renewal, struct pki_error *e) {
        char remedy[256], request[PATH_MAX];

        if (pki_has_foreign_issuer(renewal->run.p, renewal->row, NULL) &&
            pki_row_path(renewal->row, renewal->run.p, "csr", request) == 0 && access(request, F_OK) == 0)
                snprintf(remedy, sizeof remedy, "have the external CA sign %.200s", request);
        else
                snprintf(remedy, sizeof remedy, "run `triarch init phase %s %s` to create it",
                         renewal->row->dir == PKI_KUBE_DIR ? "kubeconfig" : "certs",
                         renewal->row->dir == PKI_TRIARCH_DIR ? "triarch" : renewal->row->name);
        return pki_fail(e, -ENOENT, renewal->path, renewal->row->dir == PKI_KUBELETS_DIR ? NULL : remedy,
                        "the file is missing");
}

int renewal_read(struct renewal *renewal, struct pki_error *e) {
        int r;

        secret_free(TAKE_PTR(renewal->text));
        renewal_follow(renewal->run.p, renewal->path);
        r = file_read_stat(renewal->path, PKI_MAX_FILE, &renewal->text, &renewal->size, &renewal->st);
        if (r == -ENOENT)
                return fail_missing(renewal, e);
        return r < 0 ? pki_fail_errno(e, r, renewal->path, "read") : 0;
}

static int write_backup(const struct renewal *renewal, struct pki_error *e) {
        const char *ending = renewal->holds_crt ? ".crt" : "";
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s%s", renewal->run.p->root, PKI_BEFORE_DIR);
        if ((r = file_mkdir_p(path, 0700)) < 0)
                return pki_fail_errno(e, r, path, "create the directory");
        snprintf(path, sizeof path, "%s%s/%s%s", renewal->run.p->root, PKI_BEFORE_DIR, renewal->title,
                 ending);
        r = file_write(path, 0600, (gid_t)-1, renewal->text, renewal->size, 0);
        return r < 0 ? pki_fail_errno(e, r, path, "write") : 0;
}

/* Returns true if the renewal may continue without a backup. Keeping the control plane running matters
 * more than a copy of a certificate that is about to expire. */
static bool can_skip_backup(const struct renewal *renewal, int error) {
        return (error == -ENOSPC || error == -EDQUOT || error == -EROFS) &&
               (!renewal->pair.crt || pki_cert_expired(renewal->pair.crt, renewal->run.p->now + DAY_S));
}

void renewal_follow(const struct pki_params *p, char path[PATH_MAX]) {
        char real[PATH_MAX];

        if (*p->root != '\0') /* an absolute link would lead out of the tree of --root */
                return;
        if (realpath(path, real))
                snprintf(path, PATH_MAX, "%s", real);
}

int renewal_fill(struct file_part *part, const char *path, const struct stat *st, const char *text) {
        size_t size = strlen(text);
        int r = file_begin(part, path, 0600, 0);

        for (ssize_t n; r == 0 && size > 0; text += n, size -= (size_t)n)
                if ((n = write(part->fd, text, size)) < 0) {
                        r = errno == EINTR ? 0 : -errno;
                        n = 0;
                }
        if (r < 0)
                return r;
        if (fchown(part->fd, st->st_uid, st->st_gid) < 0 || fchmod(part->fd, st->st_mode & 07777) < 0)
                return -errno;
        return 0;
}

int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e) {
        CLEANUP(file_part_done) struct file_part part = FILE_PART;
        int r = renewal_fill(&part, path, st, text);

        if (r == 0)
                r = file_end(&part);
        return r < 0 ? pki_fail_errno(e, r, path, "write") : PKI_RENEW_DONE;
}

int renewal_replace(const struct renewal *renewal, const char *text, struct pki_error *e) {
        CLEANUP(secret_freep) char *now = NULL;
        size_t n;

        if (!renewal->backed_up) {
                int r = write_backup(renewal, e);

                if (r < 0 && !can_skip_backup(renewal, r))
                        return r;
        }
        /* As late as possible, because kubeadm takes no lock. */
        if (file_read(renewal->path, PKI_MAX_FILE, &now, &n) < 0 || n != renewal->size ||
            memcmp(now, renewal->text, n) != 0)
                return pki_fail(e, -EAGAIN, renewal->path, "run the command again",
                                "another process changed the file during the renewal");
        return renewal_put(renewal->path, &renewal->st, text, e);
}

int renewal_replace_crt(const struct renewal *renewal, X509 *crt, struct pki_error *e) {
        static const char end_line[] = "-----END CERTIFICATE-----";
        const char *begin = strstr(renewal->text, "-----BEGIN CERTIFICATE-----"),
                   *key = strstr(renewal->text, "PRIVATE KEY");
        const char *end = begin ? strstr(begin, end_line) : NULL, *rest = "";
        CLEANUP(secret_freep) char *text = NULL;
        CLEANUP(freep) char *pem = NULL;

        /* The kubelet appends its own throwaway CA, which the new certificate does not need. */
        if (end && !pki_signed_by_kubelet(renewal->pair.crt))
                rest = end + strlen(end_line) + strspn(end + strlen(end_line), "\r\n");
        if (pki_cert_to_pem(crt, &pem) < 0 ||
            asprintf(&text, "%.*s%s%s", begin && key && key < begin ? (int)(begin - renewal->text) : 0,
                     renewal->text, pem, rest) < 0)
                return pki_fail_crypto(e, renewal->path, "encode a certificate");
        return renewal_replace(renewal, text, e);
}
