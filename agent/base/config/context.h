/* The context of a phase, shared by all commands that write to this machine: the root directory, the
 * node's role, progress output, and the lock that admits one such command at a time. */
#ifndef AGENT_CONFIG_CONTEXT_H
#define AGENT_CONFIG_CONTEXT_H

#include "agent/base/config/settings.h"

struct bundle_source;
struct file_set;
struct manifest_set;
struct keyring;

/* What the phase install is about to provide, so that preflight does not require it. */
enum { PHASE_GETS_KUBELET = 1, PHASE_GETS_RUNTIME = 2, PHASE_GETS_CNI = 4, PHASE_GETS_IMAGES = 8 };

struct phase_ctx {
        const struct config *config;
        const struct file_set *files;         /* the shared files until init has stored them; may be NULL */
        const struct keyring *keyring;        /* the same for a new encryption key */
        const struct manifest_set *manifests; /* the same for config->manifests */
        const struct bundle_source *bundle;   /* of init --bundle or --download; may be NULL */
        unsigned gets;                        /* a mask of PHASE_GETS_* */
        const char *root; /* "" or DIR; with DIR, no service is started and the network is not used */
        const char *initial_cluster; /* NULL on init; the etcd member list on join */
        const char *checkpoint;      /* keeps the old files (agent/machine/host/checkpoint.h); may be NULL */
        bool join;                   /* no super-admin.conf; etcd.yaml is for an existing cluster */
        bool worker;                 /* with join: no control plane components */
        bool skip_token;             /* show-join-command creates no token */
        bool needs_no_address;       /* phase_needs_no_address(): the node IP need not be known */
        bool one_phase;              /* one phase, possibly for another machine (certificates) */
        bool binds_admins;           /* the operator asks for the permissions of admin.conf, if it has none */
        bool guess;                  /* not for this machine: ignore its addresses (config validate) */
        /* `kubeadm upgrade` has run on this machine since init. Existing files are kept, and missing files
         * are created (agent/state/render/live_config.h). */
        bool upgraded;
        unsigned verbose;
        unsigned made, kept;   /* files, counted by the phases */
        unsigned unit_changes; /* units enabled, started or restarted */
        unsigned refused;      /* in a dry run: existing files that differ */
};

/* Tells whether this is a dry run, which prints the actions without performing them. */
static inline bool phase_is_dry(const struct phase_ctx *ctx) {
        return ctx->config->dry_run;
}

/* Joins the root and the path into out. Returns false if the result is too long. */
bool phase_path(const struct phase_ctx *ctx, const char *path, char out[PATH_MAX]);
/* Counts a file and prints one line: "[certs] created /etc/kubernetes/pki/ca.crt". Kept files are printed
 * only in verbose mode. */
void phase_report(struct phase_ctx *ctx, const char *phase, bool made, const char *file);
/* Prints an action of a dry run: "[kubelet-start] would have started kubelet.service". */
void phase_would(const struct phase_ctx *ctx, const char *phase, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Tells whether --ignore-preflight-errors contains `name` or "all", ignoring case. */
bool phase_ignored(const struct config *c, const char *name);
/* Finds the group through which the agent reads its keys. With --root, it uses the tree's /etc/group. *ret
 * is (gid_t)-1 if this process lacks the privilege to change a file's group, or if the tree has no such
 * group. */
[[nodiscard]] int phase_agent_gid(const struct phase_ctx *ctx, gid_t *ret, struct error *e);
/* Takes the flock that admits one init, join or reset at a time. It is held until the descriptor is
 * closed. Returns -EBUSY with *e if the lock is taken. The services also take it briefly, and retry later
 * if it is busy. */
[[nodiscard]] int phase_lock_try(const char *root, int *ret_fd, struct error *e);
/* Does the same for an operator's command, but waits for as long as a service may hold the lock. */
[[nodiscard]] int phase_lock(const char *root, int *ret_fd, struct error *e);

#endif
