/* The checks for hardened and minimal systems: mount options, fapolicyd, FIPS mode and missing modules. */
#include "agent/base/common/read_only.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/software.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/preflight/checks.h"
#include <openssl/err.h>
#include <openssl/evp.h>

static void check_directory(struct preflight *p, const char *name, const char *dir, const char *programs,
                            bool installs) {
        if (path_is_noexec(p->ctx->root, dir))
                preflight_add(p, preflight_level_if(p, installs), name,
                              "%s is on a file system that is mounted noexec, so %s cannot run. Remount it "
                              "with the option exec, and update /etc/fstab",
                              dir, programs);
        else if (installs && path_is_read_only(p->ctx->root, dir))
                preflight_add(p, PREFLIGHT_WARNING, name,
                              "%s is on a read-only file system, so %s cannot be installed. Mount a writable "
                              "directory there",
                              dir, programs);
}

void preflight_mounts(struct preflight *p, const struct preflight_check *c) {
        const struct phase_ctx *ctx = p->ctx;
        char dirs[PATH_MAX], cni[PATH_MAX];

        runtime_cni_dirs(ctx, dirs);
        runtime_cni_install_dir(dirs, cni);
        if (runtime_is_containerd(ctx->config) && !p->again)
                check_directory(p, c->name, "/var/lib/containerd", "some programs in containers", false);
        check_directory(p, c->name, cni, "the CNI plugins", ctx->gets & PHASE_GETS_CNI);
        if (!p->again)
                check_directory(p, c->name, "/var/lib/kubelet", "programs in the volumes of pods", false);
        if (ctx->gets)
                check_directory(p, c->name, INSTALLED_BIN_DIR, "the bundle's programs",
                                ctx->gets & (PHASE_GETS_KUBELET | PHASE_GETS_RUNTIME));
}

/* The rules are not evaluated, so this is only a warning. */
void preflight_fapolicyd(struct preflight *p, const struct preflight_check *c) {
        const char *root = p->ctx->root;

        if ((software_service_enabled(root, "fapolicyd.service") || root_has(root, "/run/fapolicyd.pid") ||
             root_has(root, "/run/fapolicyd/fapolicyd.fifo")) &&
            !root_grep(root, "/etc/fapolicyd/fapolicyd.conf", "^permissive *= *1"))
                preflight_add(p, c->level, c->name,
                              "fapolicyd blocks programs that no package installed, such as CNI plugins and "
                              "the programs of a bundle. Make sure that /etc/fapolicyd/rules.d "
                              "allows " INSTALLED_BIN_DIR
                              "/, /opt/cni/, /run/containerd/, /var/lib/containerd/ and /var/lib/kubelet/");
}

static bool has_x25519(void) {
        EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_id(EVP_PKEY_X25519, NULL);
        EVP_PKEY *key = NULL;
        bool works = ctx && EVP_PKEY_keygen_init(ctx) > 0 && EVP_PKEY_keygen(ctx, &key) > 0;

        EVP_PKEY_free(key);
        EVP_PKEY_CTX_free(ctx);
        ERR_clear_error();
        return works;
}

void preflight_fips(struct preflight *p, const struct preflight_check *c) {
        if (!has_x25519())
                preflight_add(p, preflight_level_if(p, p->ctx->join), c->name,
                              "this system's OpenSSL does not provide X25519, as is usual in FIPS mode. "
                              "Joins and encrypted snapshots need it. Use the portable release of triarch, "
                              "or turn FIPS mode off");
        else if (root_grep(p->ctx->root, "/proc/sys/crypto/fips_enabled", "^1") ||
                 root_has(p->ctx->root, "/etc/system-fips") ||
                 root_grep(p->ctx->root, "/etc/crypto-policies/config", "^FIPS"))
                preflight_add(p, PREFLIGHT_WARNING, c->name,
                              "this machine is in FIPS mode, but triarch is not FIPS compliant: joins and "
                              "encrypted snapshots use X25519. Check that your policy allows this");
}

void preflight_bridge_filter(struct preflight *p, const struct preflight_check *c) {
        const char *problem =
                host_needs_bridge_filter(p->ctx->config) ? host_bridge_filter_problem(p->ctx->root) : NULL;

        if (problem)
                preflight_add(p, preflight_level_if(p, true), c->name,
                              "flannel does not start without the kernel module br_netfilter, which %s",
                              problem);
}
