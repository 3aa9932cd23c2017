/* The files of this machine that contain addresses. They are edited, not rendered again, so that they keep
 * the changes of kubeadm, patches and the operator. */
#include "agent/base/common/diff.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/node/sync_journal.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/lifecycle/readdress/staged.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/journal/join.h"
#include "pki/cert.h"
#include "pki/key.h"
#include "pki/ossl.h"
#include "pki/signer.h"
#include <glob.h>
#include <sys/stat.h>

enum { TEXT_MAX = 16 << 20 };
enum base { ABSOLUTE, CERT_DIR, AGENT_DIR };
enum kind {
        PLAIN,
        INTERNAL, /* a dry run shows only its name */
        MANAGED,  /* `triarch reset` restores it (agent/machine/host/managed.h) */
        HOSTS,    /* the same, and only triarch's block changes */
        CERTIFICATE,
        ETCD_CERTIFICATE,
};

static const struct row {
        enum base base;
        enum kind kind;
        const char *pattern;
} rows[] = {
        { CERT_DIR, CERTIFICATE, "/apiserver.crt" },
        { CERT_DIR, ETCD_CERTIFICATE, "/etcd/{server,peer}.crt" },
        { ABSOLUTE, CERTIFICATE, "{" TRIARCH_ENROLL_CRT ",/var/lib/kubelet/pki/kubelet.crt}" },
        { ABSOLUTE, PLAIN, TRIARCH_CONFIG_FILE },
        { ABSOLUTE, PLAIN, KUBE_DIR "/{admin,super-admin,kubelet,controller-manager,scheduler}.conf" },
        { ABSOLUTE, PLAIN,
          KUBE_MANIFESTS_DIR "/{,.}{etcd,kube-{apiserver,controller-manager,scheduler}}.yaml{,.restarting}" },
        { ABSOLUTE, PLAIN, "{" KUBELET_CONFIG_FILE "," KUBELET_FLAGS_FILE "}" },
        { ABSOLUTE, INTERNAL, "{" TRIARCH_MEMBERS_FILE "," TRIARCH_LOST_FILE "," TRIARCH_SERVICES_FILE "}" },
        { ABSOLUTE, INTERNAL,
          TRIARCH_STATE_DIR "/{positions.json,adopt.json,adopt-vrrp.yaml,upkeep/plan.json}" },
        { ABSOLUTE, INTERNAL, "{" JOIN_DIR "," SYNC_DIR "}/*.{json,yaml}" },
        { AGENT_DIR, INTERNAL, "/members*.json" },
        { ABSOLUTE, MANAGED, HOST_CHRONY_FILE },
        { ABSOLUTE, HOSTS, "/etc/hosts" },
};

/* ---- certificates ---- */

#define PEM_END "-----END CERTIFICATE-----\n"

enum { PEM_MAX = 1 << 20 };

/* Returns 0 or -ENOMEM. */
static int map_names(const struct mapping *m, X509 *crt, bool *ret_changed) {
        CLEANUP(GENERAL_NAMES_freep)
        GENERAL_NAMES *names = X509_get_ext_d2i(crt, NID_subject_alt_name, NULL, NULL);
        bool changed = false;

        for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
                const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
                int size = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.ip) : 0;
                struct vrrp_ip old = { .family = size == 4 ? AF_INET : AF_INET6 }, new;

                if ((size_t)size != vrrp_ip_size(&old))
                        continue;
                memcpy(old.b, ASN1_STRING_get0_data(name->d.ip), (size_t)size);
                new = mapping_ip(m, &old);
                changed |= !vrrp_ip_equal(&old, &new);
                if (ASN1_OCTET_STRING_set(name->d.ip, new.b, size) != 1)
                        return -ENOMEM;
        }
        *ret_changed = changed;
        if (!changed)
                return 0;
        if (X509_add1_ext_i2d(crt, NID_subject_alt_name, names, 0, X509V3_ADD_REPLACE) != 1)
                return -ENOMEM;
        return i2d_re_X509_tbs(crt, NULL) > 0 ? 0 : -ENOMEM;
}

static bool load_ca(const char *ca, X509 **ret_crt, EVP_PKEY **ret_key) {
        CLEANUP(secret_freep) char *crt = NULL, *key = NULL;

        return root_load(ca, ".crt", PEM_MAX, &crt, NULL) == 0 &&
               root_load(ca, ".key", PEM_MAX, &key, NULL) == 0 &&
               pki_cert_from_pem(crt, strlen(crt), ret_crt) == 0 &&
               pki_key_from_pem(key, strlen(key), ret_key) == 0 &&
               X509_check_private_key(*ret_crt, *ret_key) == 1;
}

/* Signs a copy with the new addresses. It keeps the key, the other names and the validity period, so a wrong
 * clock at the new site has no effect on it. `ca` is a path without ".crt". *ret is malloc'ed, and is the
 * same text if no address changes. */
static int map_certificate(const struct mapping *m, const char *path, const char *text, const char *ca,
                           char **ret, struct error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL, *issuer = NULL, *new = NULL;
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(freep) char *pem = NULL;
        const char *end = strstr(text, PEM_END); /* a chain may follow */
        bool can_sign, changed = false;

        if (pki_cert_from_pem(text, strlen(text), &crt) < 0)
                return error_file(e, -EBADMSG, path, "the file is not a valid certificate");
        /* Before the names change, which invalidates the signature. */
        can_sign = load_ca(ca, &issuer, &key) && pki_signed_by(crt, issuer);
        if (!pki_signed_by_kubelet(crt)) {
                if (map_names(m, crt, &changed) < 0)
                        return error_memory(e);
        }
        if (!changed) {
                *ret = strdup(text);
                return *ret ? 0 : error_memory(e);
        }
        if (!can_sign)
                return error_file(e, -ENOKEY, path,
                                  "the certificate needs the new addresses, but the key of its CA is not in "
                                  "%.200s.key. "
                                  "Put the key there for the move",
                                  ca);
        if (pki_cert_reissue(crt, issuer, key, X509_get0_notAfter(crt), &new) < 0 ||
            pki_cert_to_pem(new, &pem) < 0 ||
            asprintf(ret, "%s%s", pem, end ? end + strlen(PEM_END) : "") < 0)
                return error_memory(e);
        return 0;
}

/* ---- all files ---- */

static char *map_hosts(const struct mapping *m, const char *text) {
        const char *end, *begin = host_names_block(text, &end);
        CLEANUP(freep) char *old = begin ? strndup(begin, (size_t)(end - begin)) : NULL;
        CLEANUP(freep) char *new = old ? mapping_apply(m, old) : NULL;
        char *all;

        if (!begin)
                return strdup(text);
        if (!new)
                return NULL;
        return asprintf(&all, "%.*s%s%s", (int)(begin - text), text, new, end) >= 0 ? all : NULL;
}

static int map_file(const struct readdress *x, enum kind kind, const char *path, const char *text, char **ret,
                    struct error *e) {
        const struct mapping *m = &x->journal.mapping;
        char ca[PATH_MAX];

        if (kind < CERTIFICATE) {
                *ret = kind == HOSTS ? map_hosts(m, text) : mapping_apply(m, text);
                return *ret ? 0 : error_memory(e);
        }
        (void)root_path(ca, x->config->cert_dir, kind == CERTIFICATE ? "/ca" : "/etcd/ca");
        return map_certificate(m, path, text, ca, ret, e);
}

static int prepare(const struct readdress *x, enum kind kind, const char *path, enum readdress_action action,
                   struct error *e) {
        CLEANUP(secret_freep) char *old = NULL, *new = NULL;
        int r = file_read(path, TEXT_MAX, &old, NULL);
        bool changes;

        if (r < 0)
                return error_errno(e, r, path, "failed to read");
        r = map_file(x, kind, path, old, &new, e);
        if (r < 0 || !new)
                return r;
        changes = strcmp(old, new) != 0;
        if (action == READDRESS_SHOW && changes) {
                readdress_log("would %s %s", kind < CERTIFICATE ? "change" : "sign a new", path);
                if (kind < CERTIFICATE && kind != INTERNAL)
                        diff_print(stdout, "    ", old, new);
        }
        if (action == READDRESS_STAGE)
                r = changes ? staged_write(path, new, strlen(new)) : staged_discard(path);
        return r < 0 ? error_errno(e, r, path, "failed to write a copy with the new addresses") : 0;
}

static int commit_managed(const char *path, struct error *e) {
        struct phase_ctx ctx = { .config = &(struct config){ 0 }, .root = "" };
        CLEANUP(freep) char *text = NULL;
        char staged[PATH_MAX];
        size_t size;
        int r;

        if ((r = staged_path(path, staged)) < 0 || (r = file_read(staged, TEXT_MAX, &text, &size)) < 0)
                return r == -ENOENT ? 0 : error_errno(e, r, staged, "failed to read");
        if ((r = managed_put(&ctx, "readdress", &(struct managed_file){ path, 0644, text, size }, e)) < 0)
                return r;
        return strcmp(path, HOST_CHRONY_FILE) != 0 ? 0 : host_time_restart(&ctx, e);
}

static int visit(const struct readdress *x, enum kind kind, const char *path, enum readdress_action action,
                 struct error *e) {
        const bool managed = kind == MANAGED || kind == HOSTS;
        char real[PATH_MAX];
        struct stat st;
        int r;

        if (!managed && lstat(path, &st) == 0 && S_ISLNK(st.st_mode) && st.st_uid == 0 &&
            realpath(path, real))
                path = real;
        if (action < READDRESS_COMMIT)
                return prepare(x, kind, path, action, e);
        if (action == READDRESS_COMMIT && managed) {
                if ((r = commit_managed(path, e)) < 0)
                        return r;
        }
        r = action == READDRESS_COMMIT && !managed ? staged_commit(path) : staged_discard(path);
        return r < 0 ? error_errno(e, r, path, "failed to rename or remove its new copy") : 0;
}

static int find(const char *dir, const char *pattern, glob_t *ret) {
        char path[PATH_MAX];

        return root_path(path, dir, pattern) < 0 || glob(path, GLOB_BRACE, NULL, ret) == GLOB_NOSPACE
                       ? -ENOMEM
                       : 0;
}

int readdress_files(const struct readdress *x, enum readdress_action action, struct error *e) {
        const struct config *c = x->config;
        int r = 0;

        for (const struct row *row = rows; row < rows + ARRAY_SIZE(rows) && r >= 0; row++) {
                CLEANUP(globfree) glob_t found = { 0 };

                if (!c && (row->base != ABSOLUTE || row->kind >= CERTIFICATE))
                        continue;
                if (find(row->base == ABSOLUTE   ? ""
                         : row->base == CERT_DIR ? c->cert_dir
                                                 : c->state_dir,
                         row->pattern, &found) < 0)
                        return error_memory(e);
                for (size_t i = 0; i < found.gl_pathc && r >= 0; i++)
                        r = visit(x, row->kind, found.gl_pathv[i], action, e);
        }
        return r;
}

static void warn_of(const struct mapping *m, const char *dir, const char *pattern) {
        CLEANUP(globfree) glob_t found = { 0 };

        if (!dir || find(dir, pattern, &found) < 0)
                return;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                CLEANUP(secret_freep) char *text = NULL, *after = NULL;
                const struct mapping_pair *stale;

                if (file_read(found.gl_pathv[i], TEXT_MAX, &text, NULL) < 0)
                        continue;
                after = map_hosts(m, text);
                stale = after ? mapping_find_stale(m, after) : NULL;
                if (stale)
                        readdress_log("warning: %s contains the old address %s. triarch does not change it "
                                      "there. Replace it with %s",
                                      found.gl_pathv[i], vrrp_ip_text(&stale->from).v,
                                      vrrp_ip_text(&stale->to).v);
        }
}

void readdress_warn_of_files(const struct readdress *x) {
        const struct mapping *m = &x->journal.mapping;

        warn_of(m, "/etc",
                "/{hosts,environment,{default,sysconfig}/kubelet,haproxy/haproxy.cfg,containerd/certs.d/*/"
                "hosts.toml}");
        warn_of(m, "/etc/systemd/system", "/{kubelet,containerd}.service.d/*.conf");
        warn_of(m, "/root", "/.kube/config");
        if (x->config) {
                warn_of(m, x->config->patches_dir, "/*");
                warn_of(m, x->config->files_dir, "/*");
        }
}
