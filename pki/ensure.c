#include "pki/fail.h"
#include "pki/item.h"
#include "pki/key.h"
#include <errno.h>

/* The items of one call. All are read, validated and generated in memory before the first file is written. */
struct set {
        struct pki_run run;
        bool selected[PKI_ROWS];
        struct pki_item items[PKI_ROWS]; /* filled for the selected rows and their CAs */
};

static void set_freep(struct set **s) {
        for (size_t i = 0; *s && i < PKI_ROWS; i++)
                pki_item_done(&(*s)->items[i]);
        free(*s);
}

static int set_select(struct set *s, enum pki_dir dir, const char *name) {
        bool all = strcmp(name, "all") == 0, any = false;

        for (size_t i = 0; i < PKI_ROWS; i++) {
                const struct pki_row *row = &pki_rows[i];
                bool excluded = strcmp(row->name, "super-admin") == 0 && !s->run.p->super_admin;
                bool named = row->dir == dir && (all ? !excluded : strcmp(name, row->name) == 0);

                s->selected[i] = named && pki_row_needed(row, s->run.p);
                any = any || named;
        }
        return any ? 0 : -ENOENT;
}

static bool row_file_exists(const struct pki_params *p, const struct pki_row *row, const char *ending) {
        char path[PATH_MAX];

        return pki_row_path(row, p, ending, path) == 0 && access(path, F_OK) == 0;
}

static struct pki_item *set_signer(struct set *s, const struct pki_row *row) {
        return &s->items[pki_row_find(row->signer) - pki_rows];
}

/* Loads the CA of a row. A CA that is needed but not selected must exist, except in a dry run, where an
 * earlier phase may not have written it. */
static int set_load_signer(struct set *s, const struct pki_row *row, struct pki_error *e) {
        const struct pki_row *ca = pki_row_find(row->signer);
        struct pki_item *item = set_signer(s, row);
        int r;

        if (item->row)
                return 0;
        if (!s->run.p->dry_run || row->dir != PKI_CERT_DIR || row_file_exists(s->run.p, ca, "crt"))
                return pki_ca_load(&s->run, ca->name, item, e);
        r = pki_item_init(&s->run, ca, item, e);
        if (r < 0)
                return r;
        return pki_item_load(&s->run, item, e);
}

static int set_load_row(struct set *s, const struct pki_row *row, struct pki_error *e) {
        struct pki_item *item = &s->items[row - pki_rows];
        int r = pki_item_init(&s->run, row, item, e);

        item->ca = row->signer ? &set_signer(s, row)->pair : NULL;
        if (r < 0)
                return r;
        return pki_item_load(&s->run, item, e);
}

static int set_load(struct set *s, struct pki_error *e) {
        int r;

        for (size_t i = 0; i < PKI_ROWS; i++) {
                if (!s->selected[i])
                        continue;
                if (pki_rows[i].signer) {
                        if ((r = set_load_signer(s, &pki_rows[i], e)) < 0)
                                return r;
                }
                if ((r = set_load_row(s, &pki_rows[i], e)) < 0)
                        return r;
        }
        return 0;
}

static int set_make_keys(struct set *s, struct pki_error *e) {
        EVP_PKEY **keys[PKI_ROWS];
        size_t n = 0;

        for (struct pki_item *item = s->items; item < s->items + PKI_ROWS; item++)
                if (item->row && !item->pair.key &&
                    !item->pair.crt) { /* an external CA has only a certificate */
                        item->pair.new_key = true;
                        keys[n++] = &item->pair.key;
                }
        return pki_keys_generate(s->run.p->alg, keys, n) < 0 ? pki_fail_crypto(e, NULL, "generate keys") : 0;
}

static int set_sign_or_check(struct set *s, struct pki_error *e) {
        int r = 0;

        for (struct pki_item *item = s->items; item < s->items + PKI_ROWS && r == 0; item++)
                if (item->row)
                        r = pki_item_settle(&s->run, item, e);
        return r;
}

static int set_write(const struct set *s, struct pki_error *e) {
        int r = 0;

        for (size_t i = 0; i < PKI_ROWS && r == 0; i++)
                if (s->selected[i])
                        r = pki_item_write(&s->run, &s->items[i], e);
        return r;
}

/* Writes a CSR for the row if its CA is external. A kubeconfig embeds the CA certificate, so that CA must
 * exist. Any other missing CA is skipped, because it will be created locally. */
static int set_request(struct set *s, const struct pki_row *row, struct pki_error *e) {
        const struct pki_row *ca = pki_row_find(row->signer);
        int r;

        if (row->dir == PKI_KUBE_DIR) {
                if ((r = set_load_signer(s, row, e)) < 0)
                        return r;
        }

        const bool external = row_file_exists(s->run.p, ca, "crt") && !row_file_exists(s->run.p, ca, "key");

        if (!external)
                return 0;
        r = set_load_row(s, row, e);
        if (r < 0)
                return r;
        return pki_item_request(&s->run, &s->items[row - pki_rows], e);
}

static int set_request_all(struct set *s, struct pki_error *e) {
        int r = 0;

        for (size_t i = 0; i < PKI_ROWS && r == 0; i++)
                if (s->selected[i] && pki_rows[i].signer)
                        r = set_request(s, &pki_rows[i], e);
        return r;
}

static int ensure(const struct pki_run *run, enum pki_dir dir, const char *name, struct pki_error *e) {
        CLEANUP(set_freep) struct set *s = calloc(1, sizeof *s);
        int r;

        if (!s)
                return pki_fail_errno(e, -ENOMEM, NULL, "allocate memory");
        s->run = *run;
        if ((r = set_select(s, dir, name)) < 0)
                return pki_fail(e, r, NULL, NULL, "there is no %s named \"%s\"",
                                dir == PKI_KUBE_DIR ? "kubeconfig" : "certificate", name);
        if (run->p->requests)
                return set_request_all(s, e);
        if ((r = set_load(s, e)) < 0 || (r = set_make_keys(s, e)) < 0 || (r = set_sign_or_check(s, e)) < 0)
                return r;
        /* Only now, so that an invalid file leaves all others as they are. */
        return set_write(s, e);
}

int pki_certs_ensure(const struct pki_params *p, const char *name, pki_report_fn report, void *userdata,
                     struct pki_error *e) {
        return ensure(&(struct pki_run){ p, report, userdata, (gid_t)-1 }, PKI_CERT_DIR, name, e);
}

int pki_kubeconfig_ensure(const struct pki_params *p, const char *name, pki_report_fn report, void *userdata,
                          struct pki_error *e) {
        return ensure(&(struct pki_run){ p, report, userdata, (gid_t)-1 }, PKI_KUBE_DIR, name, e);
}

int pki_triarch_ensure(const struct pki_params *p, gid_t agent_gid, pki_report_fn report, void *userdata,
                       struct pki_error *e) {
        return ensure(&(struct pki_run){ p, report, userdata, agent_gid }, PKI_TRIARCH_DIR, "all", e);
}
