#include "agent/setup/init/provided.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "pki/table.h"
#include <openssl/err.h>
#include <openssl/pem.h>

struct origin {
        const char *root, *cert_dir;
        char *generated; /* owned; the record, or NULL */
};

static void origin_done(struct origin *o) {
        free(o->generated);
}

static int origin_load(struct origin *o, struct error *e) {
        char path[PATH_MAX];
        int r = root_path(path, o->root, GENERATED_KEYS_FILE);

        if (r < 0)
                return error_errno(e, r, GENERATED_KEYS_FILE, "failed to read");
        return text_file_read(path, &o->generated, e);
}

bool provided_has(const char *list, const char *line) {
        size_t n = strlen(line);

        for (const char *at = list; n && at && (at = strstr(at, line)); at++)
                if ((at == list || at[-1] == '\n') && at[n] == '\n')
                        return true;
        return false;
}

struct pair {
        char key[PATH_MAX], crt[PATH_MAX];
        bool has_key, has_crt;
};

static void pair_find(const struct origin *o, const struct pki_row *row, struct pair *ret) {
        const struct pki_params p = { .root = "", .cert_dir = o->cert_dir, .kube_dir = KUBE_DIR };

        ret->has_key = pki_row_path(row, &p, pki_row_key(row), ret->key) == 0 && root_has(o->root, ret->key);
        ret->has_crt = pki_row_path(row, &p, pki_row_crt(row), ret->crt) == 0 && root_has(o->root, ret->crt);
}

/* ---- init ---- */

static int store(const char *root, const char *text, struct error *e) {
        int r;

        if ((r = root_mkdir(root, TRIARCH_STATE_DIR, 0700)) < 0 ||
            (r = root_store(root, GENERATED_KEYS_FILE, 0600, text)) < 0)
                return error_errno(e, r, GENERATED_KEYS_FILE, "failed to write");
        return 0;
}

int provided_note_generated(const struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(origin_done) struct origin o = { ctx->root, ctx->config->cert_dir, NULL };
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *out;
        int r;

        if (ctx->join || phase_is_dry(ctx) || root_has(o.root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"))
                return 0;
        if ((r = origin_load(&o, e)) < 0)
                return r;
        if (!(out = open_memstream(&text, &size)))
                return error_memory(e);
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                bool generated = !strcmp(sub, "all") || !strcmp(sub, row->name);
                struct pair pair;

                pair_find(&o, row, &pair);
                /* An existing pair is ours only if an earlier run has recorded it. */
                if (pair.has_key || pair.has_crt)
                        generated = provided_has(o.generated, pair.key);
                if (generated && row->dir == PKI_CERT_DIR)
                        fprintf(out, "%s\n", pair.key);
        }
        if (fclose(out) != 0)
                return error_memory(e);
        if (o.generated && !strcmp(o.generated, text))
                return 0;
        return store(o.root, text, e);
}

/* ---- reset ---- */

static bool is_external(const struct origin *o, const struct pki_row *ca) {
        struct pair pair;

        pair_find(o, ca, &pair);
        return ca->form == PKI_PAIR && pair.has_crt && !pair.has_key;
}

bool provided_ca_is_external(const char *root, const char *cert_dir) {
        return root_has_below(root, cert_dir, "apiserver.key") &&
               is_external(&(struct origin){ root, cert_dir, NULL }, pki_row_find(PKI_CLUSTER_CA));
}

static bool is_intermediate(const char *root, const char *file) {
        char path[PATH_MAX];
        CLEANUP(fclosep) FILE *f = root_path(path, root, file) == 0 ? fopen(path, "re") : NULL;
        X509 *crt = f ? PEM_read_X509(f, NULL, NULL, NULL) : NULL;
        bool intermediate = crt && X509_self_signed(crt, 0) == 0;

        X509_free(crt);
        ERR_clear_error();
        return intermediate;
}

/* A leaf without its CA would make the next init fail. */
static bool is_provided(const struct origin *o, const struct pki_row *row) {
        const struct pki_row *ca = row->signer ? pki_row_find(row->signer) : NULL;
        struct pair pair;
        bool was_there;

        pair_find(o, row, &pair);
        was_there = row->dir == PKI_CERT_DIR && o->generated && !provided_has(o->generated, pair.key);
        if (!pair.has_key && !pair.has_crt)
                return false;
        if (ca)
                return is_external(o, ca) || (was_there && is_provided(o, ca));
        return was_there || is_external(o, row) || is_intermediate(o->root, pair.crt);
}

int provided_list(const char *root, const char *cert_dir, char **ret, struct error *e) {
        CLEANUP(origin_done) struct origin o = { root, cert_dir, NULL };
        size_t size;
        FILE *out;
        int r = origin_load(&o, e);

        *ret = NULL;
        /* A worker also has a CA certificate without its key. */
        if (r < 0 || (!o.generated && !root_has_below(root, cert_dir, "apiserver.key") &&
                      !root_has_below(root, cert_dir, "ca.key")))
                return r;
        if (!(out = open_memstream(ret, &size)))
                return error_memory(e);
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                struct pair pair;

                pair_find(&o, row, &pair);
                if (row->dir != PKI_KUBELETS_DIR && is_provided(&o, row))
                        fprintf(out, "%s\n%s\n", pair.crt, pair.key);
        }
        return fclose(out) != 0 ? error_memory(e) : 0;
}
