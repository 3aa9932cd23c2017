/* The certificates in a recovery. Those of a snapshot may have expired, and triarch-certs.service does not
 * run while the recovery holds the lock. So the recovery renews them itself, and issues the missing ones. */
#include "agent/base/common/time_text.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/setup/init/phase.h"
#include "pki/credential.h"
#include "pki/kubelet.h"
#include "pki/renew.h"
#include <openssl/x509v3.h>

enum { SOON_S = 3600 }; /* a certificate must outlast the recovery */

/* ---- planning: the files are read as they will be after the recovery ---- */

static char *read_row(const struct recover *x, const struct pki_row *row, const char *ending,
                      char ret_path[PATH_MAX]) {
        const struct pki_params p = leaves_params("", x->config);

        return pki_row_path(row, &p, ending, ret_path) == 0 ? recover_file(x, ret_path) : NULL;
}

static bool has_file(const struct recover *x, const struct pki_row *row, const char *ending) {
        char path[PATH_MAX];
        CLEANUP(secret_freep) char *text = read_row(x, row, ending, path);

        return text != NULL;
}

/* Returns NULL if the certificate is missing or cannot be parsed. */
static X509 *read_cert(const struct recover *x, const struct pki_row *row, char ret_path[PATH_MAX]) {
        CLEANUP(secret_freep) char *text = read_row(x, row, pki_row_crt(row), ret_path);
        CLEANUP(pki_credential_done) struct pki_credential c = { 0 };
        const struct pki_params p = leaves_params(x->root, x->config);
        struct pki_error unused;
        X509 *crt = NULL;

        if (!text)
                return NULL;
        if (row->form == PKI_PAIR)
                return pki_cert_from_pem(text, strlen(text), &crt) < 0 ? NULL : crt;
        return pki_credential_load(&p, row, text, strlen(text), &c, &unused) < 0 ? NULL
                                                                                 : TAKE_PTR(c.pair.crt);
}

/* `crt` is NULL if the certificate is missing. */
static bool can_sign(const struct recover *x, const struct pki_row *row, X509 *crt) {
        const struct pki_row *signer = pki_row_find(row->signer);
        char path[PATH_MAX];
        CLEANUP(X509_freep) X509 *ca = read_cert(x, signer, path);

        if (!ca || !has_file(x, signer, "key"))
                return false;
        return !crt || !X509_NAME_cmp(X509_get_issuer_name(crt), X509_get_subject_name(ca));
}

static bool is_missing(const struct recover *x, const struct pki_row *row) {
        /* A snapshot's kubelet.conf refers to a certificate that no snapshot contains. */
        if (row->form == PKI_KUBELET && x->bare && !x->restores_files)
                return !root_has(x->root, KUBE_KUBELET_CONF);
        /* The agent probes anonymously until an external CA has signed its request. */
        if (row->dir == PKI_TRIARCH_DIR && has_file(x, row, "csr"))
                return false;
        return !has_file(x, row, pki_row_crt(row)) || !has_file(x, row, pki_row_key(row));
}

/* The cluster works without the others. */
static bool is_essential(const struct recover *x, const struct pki_row *row) {
        const struct pki_params p = leaves_params("", x->config);

        return pki_row_needed(row, &p) && !(row->flags & PKI_OPTIONAL) && strcmp(row->name, "enroll") != 0;
}

static int check_cas(const struct recover *x, struct error *e) {
        for (enum pki_kind k = PKI_KIND_CLUSTER; k <= PKI_KIND_ETCD; k++) {
                char path[PATH_MAX], day[TIME_TEXT_SIZE];
                CLEANUP(X509_freep) X509 *ca = read_cert(x, pki_row_find(pki_kind_row(k)), path);
                time_t end;

                if (!ca || !pki_cert_time(X509_get0_notAfter(ca), &end) || end > time(NULL))
                        continue;
                return error_set(e, EXIT_PREFLIGHT,
                                 "the CA %s expired on %.10s, so the control plane could not start. Check "
                                 "this machine's clock, or put an extended certificate at that "
                                 "path. " LEAVES_CA_EXPIRED,
                                 path, time_text((struct timespec){ .tv_sec = end }, day));
        }
        return 0;
}

int recover_certs_check(const struct recover *x, struct error *e) {
        const bool restores = x->bare || x->restores_files;
        char path[PATH_MAX], files[700] = "";
        bool signs = false;
        int r = check_cas(x, e);

        if (r < 0)
                return r;
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                if (!row->signer || !is_essential(x, row))
                        continue;
                CLEANUP(X509_freep) X509 *crt = read_cert(x, row, path);
                const bool expired = crt && pki_cert_expired(crt, time(NULL));

                if (!expired && !(restores && is_missing(x, row)))
                        continue;
                signs = true;
                if (!can_sign(x, row, crt))
                        text_append(files, sizeof files, "%s%s", *files ? ", " : "", path);
        }
        if (*files)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "these certificates are expired or missing, and triarch cannot issue them "
                        "without the key of their CA: %s. Have the CA issue new ones, and put them at "
                        "those paths with their keys. Then run the command again",
                        files);
        if (!signs || is_offline_root(x->root))
                return 0;
        return phase_clock_gate(&(struct phase_ctx){ .config = x->config, .root = x->root }, e);
}

/* ---- changing the machine ---- */

/* A new kubelet.conf gets the form in which the kubelet rotates its certificate. */
static int issue(const struct recover *x, const struct pki_row *row, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = x->root, .upgraded = true };
        int r;

        if (row->dir == PKI_TRIARCH_DIR)
                return phase_certs(&ctx, "triarch", e);
        if (row->dir == PKI_CERT_DIR)
                return phase_certs(&ctx, row->name, e);
        if ((r = phase_kubeconfig(&ctx, row->name, e)) < 0)
                return r;
        return row->form == PKI_KUBELET && !x->bare ? phase_kubelet_finalize(&ctx, NULL, e) : 0;
}

static bool is_on_disk(const struct pki_params *p, const struct pki_row *row, const char *ending) {
        char path[PATH_MAX];

        return pki_row_path(row, p, ending, path) == 0 && access(path, F_OK) == 0;
}

int recover_certs_issue(const struct recover *x, struct error *e) {
        const struct pki_params p = leaves_params(x->root, x->config);
        int r = 0;

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS && r >= 0; row++) {
                if (!row->signer || !pki_row_needed(row, &p) || row->flags & PKI_OPTIONAL)
                        continue;
                if (is_on_disk(&p, row, pki_row_crt(row)) && is_on_disk(&p, row, pki_row_key(row)))
                        continue;
                if (can_sign(x, row, NULL))
                        r = issue(x, row, e);
        }
        return r < 0 ? r : 0;
}

/* A restored certificate may also predate a change of its SANs or its CA. */
static bool needs_renewal(const struct recover *x, const struct pki_params *p, const struct pki_leaf *leaf) {
        char san[300];

        if (!leaf->signer || leaf->missing || leaf->external)
                return false;
        if (leaf->ends < p->now + SOON_S)
                return true;
        return x->restores_files &&
               (leaf->unfit || leaf->outdated_ca || pki_missing_san(p, leaf->name, san, sizeof san));
}

int recover_certs_renew(const struct recover *x, struct error *e) {
        const struct pki_params p = leaves_params(x->root, x->config);
        struct pki_leaf leaf;
        char renewed[600] = "";

        for (size_t i = 0; pki_leaf_at(&p, i, &leaf, NULL) != 0; i++) {
                struct pki_error why = { 0 };
                int r;

                if (!needs_renewal(x, &p, &leaf))
                        continue;
                r = pki_renew(&p, leaf.name, &why);
                if (r < 0 && r != -EREMOTE)
                        return error_from_pki(e, EXIT_FAILED, &why);
                if (r == PKI_RENEW_DONE)
                        text_append(renewed, sizeof renewed, "%s%s", *renewed ? ", " : "", leaf.name);
        }
        if (*renewed)
                recover_log("renewed the certificates %s. The previous files are in " PKI_BEFORE_DIR,
                            renewed);
        return 0;
}
