#include "agent/lifecycle/recheck/missing_files.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/skips.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/setup/pods/control.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/named_files.h"

struct search {
        const char *root;
        const struct config *config;
        missing_fn fn;
        void *userdata;
};

static int check(const struct search *s, enum missing_kind kind, const char *path) {
        char real[PATH_MAX];

        if (root_path(real, s->root, path) < 0 || access(real, F_OK) == 0 || errno != ENOENT)
                return 0;
        return s->fn(s->userdata, kind, path);
}

static bool runs_pod(const struct config *c, enum control_pod p) {
        if (p == POD_ETCD)
                return true;
        return !c->witness && !config_skips_phase(c, "control-plane", control_pod_name(p) + strlen("kube-"));
}

static int check_manifests(const struct search *s) {
        char path[PATH_MAX];
        int r = 0;

        for (enum control_pod p = 0; p < CONTROL_PODS && r == 0; p++) {
                if (!runs_pod(s->config, p) || hidden_manifest_find(s->root, control_pod_name(p), path) ||
                    root_has_below(s->root, POD_PARKED_DIR, control_pod_file(p)))
                        continue;
                snprintf(path, sizeof path, KUBE_MANIFESTS_DIR "/%s", control_pod_file(p));
                r = check(s, MISSING_MANIFEST, path);
        }
        return r;
}

static bool has_file(const char *root, const struct pki_params *p, const struct pki_row *row,
                     const char *ending) {
        char path[PATH_MAX];

        return pki_row_path(row, p, ending, path) == 0 && root_has(root, path);
}

bool missing_can_issue(const char *root, const struct pki_params *p, const struct pki_row *leaf) {
        const struct pki_row *ca = pki_row_find(leaf->signer);

        return has_file(root, p, ca, "crt") && has_file(root, p, ca, "key");
}

/* With an external CA, `adopt` writes only requests for triarch's own certificates. The master works without
 * them. A request remains after it was signed, and after the CA was replaced. */
static bool awaits_signature(const struct search *s, const struct pki_params *p, const struct pki_row *row) {
        return row->dir == PKI_TRIARCH_DIR && has_file(s->root, p, row, "csr") &&
               !missing_can_issue(s->root, p, row);
}

static int check_pki(const struct search *s) {
        const struct pki_params p = leaves_params("", s->config);
        char path[PATH_MAX];
        int r = 0;

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS && r == 0; row++) {
                const enum missing_kind kind = row->signer ? MISSING_LEAF : MISSING_SHARED;
                const bool needs_key = row->form == PKI_KEYS || (row->form == PKI_PAIR && row->signer);

                if (!pki_row_needed(row, &p) || row->flags & PKI_OPTIONAL)
                        continue;
                if (!awaits_signature(s, &p, row) && pki_row_path(row, &p, pki_row_crt(row), path) == 0)
                        r = check(s, kind, path);
                if (r == 0 && needs_key && pki_row_path(row, &p, "key", path) == 0)
                        r = check(s, kind, path);
        }
        return r;
}

static int check_ring(const struct search *s) {
        const char *dir = s->config->cert_dir;
        struct key_state keys;
        char path[PATH_MAX];
        int r = 0;

        if (s->config->witness || !encryption_running(s->root, s->config, &keys) || key_state_is_off(&keys))
                return 0;
        for (size_t i = 0; i < keys.n && r == 0; i++)
                if (!key_id_is_identity(keys.v[i]) && keyring_key_path(dir, keys.v[i], path))
                        r = check(s, MISSING_SHARED, path);
        return r == 0 && key_state_path(&keys, dir, path) ? check(s, MISSING_SHARED, path) : r;
}

static int check_named(const struct search *s) {
        CLEANUP(named_files_done) struct named_files files = { .root = s->root, .config = s->config };
        struct key_state unused;
        int r = 0;

        named_files_add_running(&files);
        for (size_t i = 0; i < files.n && r == 0; i++) {
                const struct named_file *f = &files.v[i];

                if (f->host && !f->optional && !f->volume && !key_state_from_path(f->host, &unused))
                        r = check(s, MISSING_NAMED, f->host);
        }
        return r;
}

int missing_each(const char *root, const struct config *c, missing_fn fn, void *userdata) {
        static int (*const checks[])(const struct search *) = { check_manifests, check_pki, check_ring,
                                                                check_named };
        const struct search s = { root, c, fn, userdata };
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(checks) && r == 0; i++)
                r = checks[i](&s);
        return r;
}

struct count {
        const char *cert_dir;
        struct missing_files files;
};

static int count(void *userdata, enum missing_kind, const char *path) {
        struct count *c = userdata;

        if (c->files.n++ == 0)
                snprintf(c->files.first, sizeof c->files.first, "%s", path);
        c->files.in_cert_dir |= !strncmp(path, c->cert_dir, strlen(c->cert_dir));
        return 0;
}

struct missing_files missing_count(const char *root, const struct config *c) {
        struct count counted = { .cert_dir = c->cert_dir };

        (void)missing_each(root, c, count, &counted);
        return counted.files;
}
