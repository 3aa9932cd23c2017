/* containerd as a node needs it, for the phase `runtime`. Its configuration is edited in place: a file of
 * ours beside it would, for containerd 1.x, replace a plugin's whole section and all that the host has set
 * there.
 *
 * Facts: containerd's docs/hosts.md and docs/cri/, and its services/server/config (1.6, 1.7) and
 * cmd/containerd/server/config (2.x). */
#ifndef AGENT_RUNTIME_CONTAINERD_CONFIG_H
#define AGENT_RUNTIME_CONTAINERD_CONFIG_H

#include "agent/config/context.h"
#include "agent/config/settings.h"

int phase_runtime(struct phase_ctx *ctx, const char *sub, struct error *e);
/* Before it: the files of registries that `before` has, and ctx->config has not, go. */
int runtime_forget_hosts(struct phase_ctx *ctx, const struct config *before, struct error *e);

#define RUNTIME_CONFIG "/etc/containerd/config.toml"
#define RUNTIME_CERTS  "/etc/containerd/certs.d"
#define RUNTIME_UNIT   "containerd.service"

struct runtime_login {
        const char *host, *username;
        char *password; /* owned; a secret */
};
enum { RUNTIME_MAX_LOGINS = 32 };
struct runtime_wants {
        const char *sandbox_image;
        bool systemd_cgroup;
        bool registries; /* there is something for certs.d */
        struct runtime_login logins[RUNTIME_MAX_LOGINS];
        size_t n_logins;
};
void runtime_wants_done(struct runtime_wants *w);

/* Put what is wanted into containerd's configuration (agent/runtime/files.h), whatever version of its format
 * it has, where it counts for containerd of that major version (0: not known); an empty config.toml becomes
 * one of version 2, which all releases read. certs: where the files of registries belong. Pure. 0, -ENOMEM,
 * or -EINVAL with *e (file and line). */
struct runtime_files;
int runtime_edit(struct runtime_files *f, unsigned major, const struct runtime_wants *w, char certs[PATH_MAX],
                 struct error *e);

/* The i-th directory below certs.d, and the hosts.toml for it (malloc'ed); -ENOENT past the end. Pure. */
int runtime_hosts(const struct config *c, size_t i, char dir[300], char **ret);

/* The major version of the containerd that runs here, 1 or 2; 0: it does not say. */
unsigned runtime_major(const struct phase_ctx *ctx);
/* Is the container runtime's socket containerd's? */
bool runtime_is_containerd(const struct config *c);
/* Where CNI's programs belong, as containerd is configured: "/opt/cni/bin" by default, Debian's package says
 * "/usr/lib/cni". Of several directories one of these two, if it is among them. It is not set: that would
 * hide the programs of Debian's package, which flannel calls. */
void runtime_cni_bin_dir(const struct phase_ctx *ctx, char out[PATH_MAX]);
/* Does a program of CNI's that pods need with flannel lack where the runtime looks? Which, and what to do;
 * false also where flannel is not wanted. */
enum { RUNTIME_MISSING_SIZE = 512 };
bool runtime_cni_missing(const struct phase_ctx *ctx, char out[RUNTIME_MISSING_SIZE]);
/* Will the phase configure and start containerd here, so that preflight need not ask for it? */
bool runtime_will_do(const struct phase_ctx *ctx);
/* Is the kubelet's cgroup driver systemd? The runtime's has to be the same. */
bool runtime_systemd_cgroup(const struct config *c);

#endif
