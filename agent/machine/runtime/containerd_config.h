/* The `runtime` phase, which configures containerd for Kubernetes. The configuration is edited in place.
 * With containerd 1.x, a separate imported file would replace a plugin's whole section, including the
 * host's own settings.
 *
 * Sources: containerd's docs/hosts.md and docs/cri/, and its services/server/config (1.6, 1.7) and
 * cmd/containerd/server/config (2.x). */
#ifndef AGENT_RUNTIME_CONTAINERD_CONFIG_H
#define AGENT_RUNTIME_CONTAINERD_CONFIG_H

#include "agent/base/config/context.h"
#include "agent/base/config/settings.h"

[[nodiscard]] int phase_runtime(struct phase_ctx *ctx, const char *sub, struct error *e);
/* Fails as the phase would on its input files, but changes nothing. */
[[nodiscard]] int phase_runtime_check(const struct phase_ctx *ctx, struct error *e);
/* Removes the hosts.toml files of registries that are in `before` but not in ctx->config. Call it before
 * the phase. */
[[nodiscard]] int runtime_forget_hosts(struct phase_ctx *ctx, const struct config *before, struct error *e);

#define RUNTIME_CONFIG       "/etc/containerd/config.toml"
#define RUNTIME_CERTS        "/etc/containerd/certs.d"
#define RUNTIME_DOCKER_CERTS "/etc/docker/certs.d"
#define RUNTIME_UNIT         "containerd.service"

struct runtime_login {
        const char *host, *username;
        char *password; /* owned; a secret */
};
enum { RUNTIME_MAX_LOGINS = 32 };
struct runtime_wants {
        const char *sandbox_image;
        bool systemd_cgroup;
        bool registries;   /* files must be written to certs.d */
        bool docker_certs; /* RUNTIME_DOCKER_CERTS exists */
        struct runtime_login logins[RUNTIME_MAX_LOGINS];
        size_t n_logins;
};
void runtime_wants_done(struct runtime_wants *w);

/* runtime_edit() applies the desired settings to containerd's configuration (agent/machine/runtime/files.h)
 * in any format version. It edits the files that take effect for containerd's major version (0: unknown).
 * `certs` receives the directory for the
 * registry files. Returns 0, -ENOMEM, or -EINVAL with the file and line in *e. Pure. */
struct runtime_files;
[[nodiscard]] int runtime_edit(struct runtime_files *f, unsigned major, const struct runtime_wants *w,
                               char certs[PATH_MAX], struct error *e);

/* Returns directory number i below certs.d and its hosts.toml (malloc'ed), or -ENOENT past the last one.
 * Pure. */
int runtime_hosts(const struct config *c, size_t i, char dir[300], char **ret);

/* Finds the cluster's sandbox image. */
enum { RUNTIME_IMAGE_SIZE = 512 };
[[nodiscard]] int runtime_sandbox(const struct phase_ctx *ctx, char *out, size_t size, struct error *e);

/* What containerd would start with. A text is "" if it is not set. */
struct runtime_settings {
        bool cri_disabled, systemd_cgroup;
        bool cgroup_unknown; /* the setting may be in an inline table */
        char sandbox_image[RUNTIME_IMAGE_SIZE], certs[PATH_MAX];
};
/* Reads them. Returns as runtime_edit() does, and also modifies the texts in *f. Pure. */
[[nodiscard]] int runtime_settings_read(struct runtime_files *f, unsigned major, struct runtime_settings *ret,
                                        struct error *e);

/* Returns the major version of the running containerd, such as 1 or 2, or 0 if it is unknown. */
unsigned runtime_major(const struct phase_ctx *ctx);
/* Reads containerd's configuration. Returns -EINVAL with *e for content that no containerd accepts. */
[[nodiscard]] int runtime_check_files(const struct phase_ctx *ctx, struct error *e);
/* Tests whether the CRI socket is containerd's. */
bool runtime_is_containerd(const struct config *c);
/* Returns the directory in which containerd looks for CNI plugins: "/opt/cni/bin" by default, and
 * "/usr/lib/cni" with Debian's package. If several are configured, one of these two is preferred. triarch
 * does not change the setting, because that would hide the plugins of Debian's package, which flannel
 * calls. */
void runtime_cni_bin_dir(const struct phase_ctx *ctx, char out[PATH_MAX]);
/* Lists all directories in which the runtime looks for CNI plugins, separated by colons. */
void runtime_cni_dirs(const struct phase_ctx *ctx, char out[PATH_MAX]);
/* Chooses the directory for a bundle's plugins from that list, preferably "/opt/cni/bin". */
void runtime_cni_install_dir(const char *dirs, char out[PATH_MAX]);
/* Returns the name of the i-th CNI plugin that flannel needs, or NULL past the end. */
const char *runtime_cni_plugin(size_t i);
/* Tests whether a CNI plugin that flannel needs is missing from the runtime's directories. If so, `out`
 * receives the names and a remedy. Returns false if flannel is disabled. */
enum { RUNTIME_MISSING_SIZE = 512 };
bool runtime_cni_missing(const struct phase_ctx *ctx, char out[RUNTIME_MISSING_SIZE]);
/* Tests whether the phase will configure and start containerd on this node, so that preflight need not
 * require it to be running. */
bool runtime_will_do(const struct phase_ctx *ctx);
/* Tests whether the kubelet's cgroup driver is systemd. The runtime must use the same driver. */
bool runtime_systemd_cgroup(const struct config *c);

#endif
