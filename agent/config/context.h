/* What a phase is run with, and what all that write to this machine share: where, for whom, how it is told,
 * and that one alone is at work. */
#ifndef AGENT_CONFIG_CONTEXT_H
#define AGENT_CONFIG_CONTEXT_H

#include "agent/config/settings.h"

struct file_set;

struct phase_ctx {
        const struct config *config;
        const struct file_set *files; /* the shared files until init has stored them; may be NULL */
        const char *root; /* "" or DIR: under a root no service is started, nothing is asked of the network */
        const char *initial_cluster; /* NULL on init; the members' list on join */
        bool join;                   /* no super-admin.conf; etcd.yaml is for an existing cluster */
        bool worker;                 /* with join: nothing of a control plane */
        bool skip_token;             /* show-join-command makes no token */
        bool placeless;              /* phase_placeless(): no address of this machine need be known */
        bool one_phase;              /* it may be made here for another machine, as certificates are */
        bool guess;                  /* not of this machine: its addresses say nothing (config validate) */
        /* `kubeadm upgrade` was here since: what is there is its work and stays, what is missing is made
         * (agent/render/live_config.h). */
        bool upgraded;
        unsigned verbose;
        unsigned made, kept;   /* files, counted by the phases */
        unsigned unit_changes; /* units enabled, started or restarted */
        unsigned refused;      /* of a dry run: files that are there and differ */
};

/* What would be done is printed, nothing is. */
static inline bool phase_is_dry(const struct phase_ctx *ctx) {
        return ctx->config->dry_run;
}

/* Root and path into out; false when too long. */
bool phase_path(const struct phase_ctx *ctx, const char *path, char out[PATH_MAX]);
/* One line per file: "[certs] made /etc/kubernetes/pki/ca.crt" (kept: only when verbose). */
void phase_report(struct phase_ctx *ctx, const char *phase, bool made, const char *file);
/* "[kubelet-start] would have started kubelet.service". */
void phase_would(const struct phase_ctx *ctx, const char *phase, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Is `name` in --ignore-preflight-errors (or "all")? Case does not matter. */
bool phase_ignored(const struct config *c, const char *name);
/* The agent's group, by which it reads its keys; under a root the tree's own. (gid_t)-1: without privilege
 * nothing can be given to a group, or the tree has no such group. */
int phase_agent_gid(const struct phase_ctx *ctx, gid_t *ret, struct error *e);
/* One init, join or reset at a time: an flock, held until the descriptor is closed. On -EBUSY *e says so.
 * The services take it for moments, too, and come again when it is taken. */
int phase_lock_try(const char *root, int *ret_fd, struct error *e);
/* For a person's command: it waits as long as a service may need. */
int phase_lock(const char *root, int *ret_fd, struct error *e);

#endif
