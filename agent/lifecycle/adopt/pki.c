/* The checks of a running master's certificates, keys and kubeconfigs, which are read but never changed. */
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/adopt/master.h"

static const char *const authorities[] = { "ca", "front-proxy-ca", "etcd/ca" };

static bool is_ca_key(const struct config *c, const char *path) {
        char key[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(authorities); i++) {
                snprintf(key, sizeof key, "%s/%s.key", c->cert_dir, authorities[i]);
                if (!strcmp(key, path))
                        return true;
        }
        return false;
}

static bool needs(const struct config *c, const char *path) {
        if (strstr(path, "super-admin.conf") || is_ca_key(c, path))
                return false;
        return c->etcd_external.endpoints.n == 0 || (!strstr(path, "/etcd/") && !strstr(path, "etcd-client"));
}

static bool all_exist(struct adopt *a) {
        char path[PATH_MAX], name[96];
        bool all = true;

        for (size_t i = 0; pki_path(a->config->cert_dir, KUBE_DIR, i, path); i++) {
                if (!needs(a->config, path) || root_has(a->root, path))
                        continue;
                all = false;
                preflight_path_name(name, "FileExisting", path);
                preflight_add(&a->found, PREFLIGHT_ERROR, name,
                              "%s is missing. Restore it first: adopt does not create it", path);
        }
        return all;
}

static void warn_external(struct adopt *a) {
        for (size_t i = 0; i < ARRAY_SIZE(authorities); i++)
                if (render_external_ca(&a->ctx, authorities[i]) &&
                    (a->config->etcd_external.endpoints.n == 0 || strcmp(authorities[i], "etcd/ca") != 0))
                        preflight_add(&a->found, PREFLIGHT_WARNING, "ExternalCA",
                                      "%s/%s.key is not on this master, so the CA is treated as external: "
                                      "triarch writes certificate signing requests for it. If the key was "
                                      "lost, restore it",
                                      a->config->cert_dir, authorities[i]);
}

/* All files exist, so a certificate that would be created has expired. */
static void on_file(void *userdata, enum pki_action action, const char *file) {
        struct adopt *a = userdata;

        if (action == PKI_MADE)
                preflight_add(&a->found, PREFLIGHT_ERROR, "PKI",
                              "%s has expired. Renew it first: kubeadm certs renew all", file);
}

int adopt_check_pki(struct adopt *a, struct error *e) {
        static const char *const confs[] = { "admin", "kubelet", "controller-manager", "scheduler" };
        struct pki_error pe = { 0 };
        struct pki_params p;
        int r;

        warn_external(a);
        if (!all_exist(a))
                return 0;
        if ((r = render_pki_params(&a->ctx, &p, e)) < 0)
                return r;
        p.super_admin = false;
        p.dry_run = p.in_use = true;
        if (pki_certs_ensure(&p, "all", on_file, a, &pe) < 0)
                preflight_add(&a->found, PREFLIGHT_ERROR, "PKI", "%.200s: %.400s", pe.file, pe.reason);
        for (size_t i = 0; i < ARRAY_SIZE(confs); i++)
                if (pki_kubeconfig_ensure(&p, confs[i], on_file, a, &pe) < 0)
                        preflight_add(&a->found, PREFLIGHT_ERROR, "PKI", "%.200s: %.400s", pe.file,
                                      pe.reason);
        return 0;
}

static void on_request(void *userdata, enum pki_action action, const char *file) {
        static const char suffix[] = ".csr";
        size_t stem = strlen(file) - strlen(suffix);

        phase_report(userdata, "certs", action == PKI_MADE, file);
        if (!strcmp(file + stem, suffix))
                printf("[adopt] have the external CA sign %s, and save the certificate as %.*s.crt\n", file,
                       (int)stem, file);
}

int adopt_own_certs(struct adopt *a, struct error *e) {
        struct pki_error pe = { 0 };
        struct pki_params p;
        gid_t gid;
        int r;

        if (!render_external_ca(&a->ctx, "ca"))
                return phase_certs(&a->ctx, "triarch", e);
        if ((r = render_pki_params(&a->ctx, &p, e)) < 0 || (r = phase_agent_gid(&a->ctx, &gid, e)) < 0)
                return r;
        p.requests = true;
        return pki_triarch_ensure(&p, gid, on_request, &a->ctx, &pe) < 0 ? error_from_pki(e, EXIT_FAILED, &pe)
                                                                         : 0;
}
