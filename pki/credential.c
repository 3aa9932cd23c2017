#include "pki/credential.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/trust.h"
#include <errno.h>

enum { MAX_CONTEXTS = 256 };

/* How well a context fits the row; higher is better. */
enum rank { RANK_UNREADABLE, RANK_OTHER_CA, RANK_OTHER_USER, RANK_BEST };

struct source {
        const struct pki_params *p;
        const struct pki_row *row;
        const char *text;
        size_t size;
        char path[PATH_MAX];
};

static const char recreate[] = "remove the file, then run `triarch init phase kubeconfig all`";

void pki_credential_done(struct pki_credential *c) {
        pki_kubeconfig_done(&c->entry);
        pki_pair_done(&c->pair);
        free(TAKE_PTR(c->ca_pem));
}

bool pki_credential_is_usable(const struct pki_credential *c) {
        return c->pair.crt && (c->form != PKI_CREDENTIAL_ROTATED || c->pair.linked) &&
               pki_result(EVP_PKEY_eq(X509_get0_pubkey(c->pair.crt), c->pair.key) == 1, -EINVAL) == 0;
}

/* Resolves a file name as client-go does: a relative path starts at the directory of the kubeconfig. */
static int resolve(const struct source *s, const char *file, char out[PATH_MAX], struct pki_error *e) {
        int n = *file == '/' ? snprintf(out, PATH_MAX, "%s%s", s->p->root, file)
                             : snprintf(out, PATH_MAX, "%s%s/%s", s->p->root, s->p->kube_dir, file);

        return n < PATH_MAX ? 0
                            : pki_fail(e, -ENAMETOOLONG, s->path, NULL,
                                       "the kubeconfig refers to a path that is too long");
}

static int fail_missing(const struct source *s, const char *path, struct pki_error *e) {
        return pki_fail(e, -EINVAL, s->path, recreate, "the kubeconfig refers to %.300s, which is missing",
                        path);
}

static int load_crt(const struct source *s, struct pki_credential *c, struct pki_error *e) {
        const struct pki_kubeconfig *k = &c->entry;
        int r;

        if (k->crt_pem && pki_cert_from_pem(k->crt_pem, strlen(k->crt_pem), &c->pair.crt) < 0)
                return pki_fail(e, -EINVAL, s->path, recreate,
                                "client-certificate-data does not contain a certificate");
        if (k->crt_pem)
                return 0;
        if (!k->crt_file)
                return pki_fail(e, -EINVAL, s->path, recreate, "the kubeconfig has no client certificate");
        c->form = PKI_CREDENTIAL_FILE;
        if ((r = resolve(s, k->crt_file, c->pair.crt_path, e)) < 0)
                return r;
        r = pki_load_cert(c->pair.crt_path, &c->pair.crt, e);
        return r == -ENOENT ? fail_missing(s, c->pair.crt_path, e) : r;
}

static int load_key(const struct source *s, struct pki_credential *c, struct pki_error *e) {
        const struct pki_kubeconfig *k = &c->entry;
        int r;

        if (k->key_pem && pki_key_from_pem(k->key_pem, strlen(k->key_pem), &c->pair.key) < 0)
                return pki_fail(e, -EINVAL, s->path, recreate,
                                "client-key-data does not contain a private key");
        if (k->key_pem)
                return 0;
        if (!k->key_file)
                return pki_fail(e, -EINVAL, s->path, recreate, "the kubeconfig has no client key");
        if ((r = resolve(s, k->key_file, c->pair.key_path, e)) < 0)
                return r;
        r = pki_load_key(c->pair.key_path, PKI_ANY_MODE, &c->pair.key, e);
        return r == -ENOENT ? fail_missing(s, c->pair.key_path, e) : r;
}

static void load_ca(const struct source *s, struct pki_credential *c) {
        c->ca_pem = TAKE_PTR(c->entry.ca_pem);
        if (!c->ca_pem && c->entry.ca_file && resolve(s, c->entry.ca_file, c->ca_path, NULL) == 0)
                (void)file_read(c->ca_path, PKI_MAX_FILE, &c->ca_pem, NULL);
}

/* Loads one context. Returns -ENOENT without filling *e if the index is past the end of the list. */
static int load_context(const struct source *s, int context, struct pki_credential *c, struct pki_error *e) {
        struct pki_params params = *s->p;
        char why[200] = "out of memory";
        int r;

        *c = (struct pki_credential){ .context = context };
        if ((r = pki_kubeconfig_parse_context(s->text, s->size, context, &c->entry, why)) < 0)
                return r == -ENOENT ? r : pki_fail(e, r, s->path, recreate, "%s", why);
        load_ca(s, c);
        if (!c->entry.crt_pem && c->entry.crt_file && strcmp(c->entry.crt_file, PKI_KUBELET_CURRENT) == 0) {
                c->form = PKI_CREDENTIAL_ROTATED;
                params.in_use = true;
                return pki_kubelet_load(&params, &c->pair, e);
        }
        memcpy(c->pair.crt_path, s->path, PATH_MAX);
        memcpy(c->pair.key_path, s->path, PATH_MAX);
        if ((r = load_crt(s, c, e)) < 0)
                return r;
        return load_key(s, c, e);
}

static enum rank rank_of(const struct source *s, const struct pki_credential *c) {
        char path[PATH_MAX], cn[256] = "";

        if (!c->pair.crt)
                return RANK_UNREADABLE;
        if (pki_row_path(pki_row_find(s->row->signer), s->p, "crt", path) < 0 ||
            !pki_trust_issued(path, c->pair.crt))
                return RANK_OTHER_CA;
        X509_NAME_get_text_by_NID(X509_get_subject_name(c->pair.crt), NID_commonName, cn, sizeof cn);
        return strcmp(cn, s->row->cn) == 0 ? RANK_BEST : RANK_OTHER_USER;
}

/* Chooses the best context. A component uses its current context, so that one wins if it has a certificate
 * of this cluster. */
static int choose_context(const struct source *s) {
        enum rank best = RANK_UNREADABLE;
        int chosen = PKI_CURRENT_CONTEXT, r = 0;

        for (int i = PKI_CURRENT_CONTEXT; i < MAX_CONTEXTS && r != -ENOENT && best != RANK_BEST; i++) {
                CLEANUP(pki_credential_done) struct pki_credential c = { 0 };
                bool in_use = i == PKI_CURRENT_CONTEXT && s->row->flags & PKI_TO_SELF;
                enum rank rank;

                r = load_context(s, i, &c, NULL);
                rank = rank_of(s, &c);
                if (in_use && (rank >= RANK_OTHER_USER || c.form == PKI_CREDENTIAL_ROTATED))
                        break;
                if (rank > best) {
                        best = rank;
                        chosen = i;
                }
        }
        return chosen;
}

int pki_credential_load(const struct pki_params *p, const struct pki_row *row, const char *text, size_t size,
                        struct pki_credential *ret, struct pki_error *e) {
        struct source s = { .p = p, .row = row, .text = text, .size = size };

        *ret = (struct pki_credential){ 0 };
        if (pki_row_path(row, p, "conf", s.path) < 0)
                return pki_fail(e, -ENAMETOOLONG, p->root, NULL, "the path is too long");
        return load_context(&s, choose_context(&s), ret, e);
}
