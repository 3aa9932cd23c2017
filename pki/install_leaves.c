/* The leaves and kubeconfigs during a rotation. */
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/install_priv.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/renew_priv.h"
#include "pki/signer.h"
#include "pki/trust.h"
#include <assert.h>
#include <errno.h>

bool install_has_leaf(const struct install *install, const struct pki_row *row) {
        return row->signer && !strcmp(row->signer, pki_kind_row(install->kind)) &&
               pki_row_needed(row, &install->p);
}

/* A certificate for the same key signs the same leaves as its predecessor. */
static bool is_of_other(const struct install *install, X509 *crt) {
        return crt && install->other_crt && pki_signed_by(crt, install->other_crt) &&
               !pki_signed_by(crt, install->issuer_crt);
}

static void report(const struct install *install, const struct pki_row *row) {
        char title[PKI_TITLE_SIZE];

        pki_row_title(row, title);
        if (install->report)
                install->report(install->userdata, PKI_MADE, title);
}

/* ---- a certificate with its own file ---- */

/* With serverTLSBootstrap, the kubelet has its serving certificate and key in one file behind a symlink. It
 * returns to kubelet.crt if that setting is removed, so both are kept up to date. */
struct pem_leaf {
        char path[PATH_MAX];
        bool holds_key;
        char *text; /* NULL: the file is missing */
        X509 *crt;  /* NULL: it is missing or damaged */
};

static void pem_leaf_done(struct pem_leaf *l) {
        secret_free(l->text);
        X509_free(l->crt);
}

static bool is_kubelets(const struct pki_row *row) {
        return row->dir == PKI_KUBELETS_DIR;
}

/* Reads the kubelet's rotated file if that is asked for and exists, and otherwise the row's own. */
static int read_leaf(const struct install *install, const struct pki_row *row, bool rotated,
                     struct pem_leaf *ret, struct pki_error *e) {
        int r;

        snprintf(ret->path, sizeof ret->path, "%s" PKI_KUBELET_SERVER, install->p.root);
        ret->holds_key = rotated && access(ret->path, F_OK) == 0;
        if (!ret->holds_key && pki_row_path(row, &install->p, "crt", ret->path) < 0)
                return pki_fail(e, -ENAMETOOLONG, install->p.cert_dir, NULL, "the path is too long");
        if ((r = authority_read(ret->path, &ret->text, e)) < 0)
                return r;
        if (ret->text)
                (void)pki_cert_from_pem(ret->text, strlen(ret->text), &ret->crt);
        return 0;
}

/* A file that the kubelet has replaced by itself is left alone. */
static bool missing_cross(const struct install *install, const struct pem_leaf *l) {
        return install->cross && l->crt && !l->holds_key && !strstr(l->text, install->cross) &&
               pki_signed_by(l->crt, install->issuer_crt);
}

bool install_needs_cross(const struct install *install, const struct pki_row *row) {
        CLEANUP(pem_leaf_done) struct pem_leaf l = { 0 };

        return row->form == PKI_PAIR && read_leaf(install, row, is_kubelets(row), &l, NULL) == 0 &&
               missing_cross(install, &l);
}

static int append_cross(struct install *install, const struct pem_leaf *l, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;

        if (asprintf(&text, "%s%s%s", l->text, l->text[strlen(l->text) - 1] == '\n' ? "" : "\n",
                     install->cross) < 0) {
                text = NULL;
                return pki_fail_errno(e, -ENOMEM, l->path, "write");
        }
        return install_put(install, (struct install_file){ 0 }, (struct install_file){ l->path, text }, e);
}

/* Issues the successor of renewal->pair.crt, with the same subject and SANs. */
static int reissue(struct install *install, struct renewal *renewal, EVP_PKEY **ret_key, X509 **ret_crt,
                   struct pki_error *e) {
        int r;

        assert(install->issuer.key);
        renewal->unfit = true;     /* regardless of its remaining validity */
        renewal->backed_up = true; /* no backup may keep the old key */
        if ((r = install_mark(install, e)) < 0)
                return r;
        if (ret_key) {
                if ((r = renewal_make_key(renewal, ret_key, e)) < 0)
                        return r;
        }
        if ((r = renewal_sign(renewal, ret_key ? *ret_key : renewal->pair.key, ret_crt, e)) < 0)
                return r;
        return 0;
}

/* The key comes first. After a power loss, the old certificate then shows that the pair is not done. */
static int replace_pair(struct install *install, const struct pki_row *row, const struct pem_leaf *l,
                        struct pki_error *e) {
        CLEANUP(renewal_done)
        struct renewal renewal = { .run = { .p = &install->p, .agent_gid = (gid_t)-1 }, .row = row };
        CLEANUP(secret_freep) char *key_pem = NULL, *text = NULL;
        CLEANUP(pki_pair_done) struct pki_pair new = { 0 };
        CLEANUP(freep) char *crt_pem = NULL;
        int r;

        memcpy(renewal.path, l->path, sizeof renewal.path);
        renewal.pair.crt = X509_dup(l->crt);
        if ((r = pki_item_init(&renewal.run, row, &renewal.want, e)) < 0 ||
            (r = pki_ca_load(&renewal.run, row->signer, &renewal.ca, e)) < 0 ||
            (r = reissue(install, &renewal, &new.key, &new.crt, e)) < 0)
                return r;
        if (pki_key_to_pem(new.key, &key_pem) < 0 || pki_cert_to_pem(new.crt, &crt_pem) < 0 ||
            asprintf(&text, "%s%s%s", crt_pem, install->cross ? install->cross : "",
                     l->holds_key ? key_pem : "") < 0) {
                text = NULL;
                return pki_fail_crypto(e, l->path, "encode a certificate");
        }
        if (l->holds_key)
                return install_put(install, (struct install_file){ l->path, text },
                                   (struct install_file){ 0 }, e);
        return install_put(install, (struct install_file){ renewal.want.pair.key_path, key_pem },
                           (struct install_file){ l->path, text }, e);
}

/* A rollback can find the key that an interrupted stage wrote for a certificate of the other CA. */
static bool is_half_replaced(const struct install *install, const struct pki_row *row,
                             const struct pem_leaf *l) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        char path[PATH_MAX];

        if (!install->marked || !l->crt || l->holds_key || !pki_signed_by(l->crt, install->issuer_crt))
                return false;
        if (pki_row_path(row, &install->p, "key", path) < 0 || pki_load_key(path, 07777, &key, NULL) < 0)
                return false;
        return pki_result(EVP_PKEY_eq(X509_get0_pubkey(l->crt), key) == 1, -EINVAL) < 0;
}

static int install_pair(struct install *install, const struct pki_row *row, bool rotated,
                        struct pki_error *e) {
        CLEANUP(pem_leaf_done) struct pem_leaf l = { 0 };
        int r = read_leaf(install, row, rotated, &l, e);

        if (r < 0)
                return r;
        if (install->issuer.key && (is_of_other(install, l.crt) || is_half_replaced(install, row, &l)))
                r = replace_pair(install, row, &l, e);
        else if (missing_cross(install, &l))
                r = append_cross(install, &l, e);
        else
                return 0;
        if (r == 0)
                report(install, row);
        return r;
}

/* ---- a kubeconfig ---- */

static int load_conf(const struct install *install, const struct pki_row *row, struct renewal *renewal,
                     struct pki_error *e) {
        char title[PKI_TITLE_SIZE];

        *renewal = (struct renewal){ .run = { .p = &install->p, .agent_gid = (gid_t)-1 }, .backed_up = true };
        pki_row_title(row, title);
        return renewal_load(renewal, title, e);
}

/* Returns 1 if the file was changed. */
static int put_ca(struct install *install, struct renewal *renewal, struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;
        int r;

        if (!renewal->conf.ca_pem)
                return 0;
        if ((r = pki_trust_replace(renewal->conf.ca_pem, install->accepted, install->known, &pem)) < 0)
                return pki_fail_errno(e, r, renewal->path, "read");
        if (r == 0) /* it has these CAs already */
                return 0;
        if ((r = install_mark(install, e)) < 0 || (r = renewal_put_ca(renewal, pem, e)) < 0)
                return r;
        return 1;
}

/* A key in a file of its own stays, as in a renewal. */
static int put_client(struct install *install, struct renewal *renewal, struct pki_error *e) {
        const bool rekeys = renewal->conf.form == PKI_CREDENTIAL_ROTATED ||
                            (renewal->conf.form == PKI_CREDENTIAL_EMBEDDED && renewal->conf.entry.key_pem);
        CLEANUP(pki_pair_done) struct pki_pair new = { 0 };
        int r;

        if (!install->issuer.key || !is_of_other(install, renewal->pair.crt))
                return 0;
        if ((r = reissue(install, renewal, rekeys ? &new.key : NULL, &new.crt, e)) < 0 ||
            (r = renewal_put_conf(renewal, &new.key, &new.crt, e)) < 0)
                return r;
        return 1;
}

/* The CA is loaded last, so the error is the kubeconfig's own if it was not reached. */
static bool is_unusable(const struct renewal *renewal, int error) {
        return error == -EINVAL && !renewal->ca.row;
}

int install_check_leaf(const struct install *install, const struct pki_row *row, struct pki_error *e) {
        CLEANUP(renewal_done) struct renewal renewal = { 0 };
        int r;

        if (row->form == PKI_PAIR)
                return 0;
        r = load_conf(install, row, &renewal, e);
        return is_unusable(&renewal, r) ? -EINVAL : 0;
}

/* One damaged file must not block a stage and its rollback. The daily renewal reports it. */
static int install_conf(struct install *install, const struct pki_row *row, struct pki_error *e) {
        CLEANUP(renewal_done) struct renewal renewal;
        int ca, client, r = load_conf(install, row, &renewal, e);

        if (r < 0)
                return r == -ENOENT || is_unusable(&renewal, r) ? 0 : r;
        if ((ca = put_ca(install, &renewal, e)) < 0)
                return ca;
        if ((client = put_client(install, &renewal, e)) < 0)
                return client;
        if (ca || client)
                report(install, row);
        return 0;
}

/* ---- both ---- */

int install_leaf(struct install *install, const struct pki_row *row, struct pki_error *e) {
        int r;

        if (row->form != PKI_PAIR)
                return install_conf(install, row, e);
        if (is_kubelets(row)) {
                if ((r = install_pair(install, row, true, e)) < 0)
                        return r;
        }
        return install_pair(install, row, false, e);
}

bool install_is_stale(const struct install *install, const struct pki_row *row) {
        CLEANUP(renewal_done) struct renewal renewal = { 0 };
        CLEANUP(pem_leaf_done) struct pem_leaf l = { 0 };
        struct pki_error unused;

        if (row->form == PKI_PAIR)
                return read_leaf(install, row, is_kubelets(row), &l, NULL) == 0 &&
                       is_of_other(install, l.crt);
        return load_conf(install, row, &renewal, &unused) == 0 && is_of_other(install, renewal.pair.crt);
}
