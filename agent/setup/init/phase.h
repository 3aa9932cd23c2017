/* The phases of init, which join shares. Each phase is idempotent: it keeps what exists and matches,
 * creates what is missing, and fails on what conflicts. An interrupted run can therefore be repeated. */
#ifndef AGENT_INIT_PHASE_H
#define AGENT_INIT_PHASE_H

#include "agent/state/render/output.h"

struct phase {
        const char *name, *alias; /* "kubelet-start", "kubelet" */
        const char *sub;          /* "all apiserver ..."; NULL if there are no sub-phases */
        const char *help;
        /* Runs the phase. `sub` is one of the sub-phases, or NULL, which means "all". */
        int (*run)(struct phase_ctx *ctx, const char *sub, struct error *e);

        /* The remaining fields are optional. */
        const char *(*pki_sub)(size_t i); /* sub-phases from the certificate table, which follow "all" */
        bool (*needs_no_address)(const char *sub); /* see phase_needs_no_address() */
        bool first_change; /* a whole init checks the existing files before this phase, even if it is skipped
                            */
        bool installs;     /* it reads --bundle or --download */
        bool waits;        /* its timeout is that of the command, even if the manifests keep an earlier one */
};

static inline bool phase_selects_all(const char *sub) {
        return !sub || !strcmp(sub, "all");
}

/* Tells whether a phase that was called with `sub` has to run its sub-phase `name`. */
static inline bool phase_selects(const char *sub, const char *name) {
        return phase_selects_all(sub) || !strcmp(sub, name);
}

const struct phase *phase_find(const char *name);
const struct phase *phase_at(size_t i); /* in the order of init; NULL past the end */
/* Copies the name of the i-th sub-phase into `out`. Returns false past the end. */
bool phase_sub(const struct phase *p, size_t i, char out[64]);
bool phase_has_sub(const struct phase *p, const char *sub);
/* Returns true if the sub-phase needs neither the node IP nor the cluster's endpoint. */
bool phase_needs_no_address(const struct phase *p, const char *sub);
/* Validates --skip-phases ("certs" or "certs/apiserver"). An unknown entry is EXIT_INPUT. */
[[nodiscard]] int phase_check_skips(const struct config *c, struct error *e);
/* Tells whether config->skip_phases leaves any part of the phase to run. */
bool phase_will_run(const struct config *c, const char *name);
/* Does the same for one sub-phase. */
bool phase_will_run_sub(const struct config *c, const char *name, const char *sub);
/* Runs one phase with all its sub-phases, except those that config->skip_phases names. */
[[nodiscard]] int phase_run(struct phase_ctx *ctx, const char *name, struct error *e);
/* Runs all phases in the order of init, except those that config->skip_phases names. `wait_us` is the timeout
 * of wait-control-plane. */
[[nodiscard]] int phase_run_all(struct phase_ctx *ctx, uint32_t wait_us, struct error *e);
/* Removes the temporary files of an interrupted run (see agent/base/util/file.h for their names). The caller
 * holds phase_lock(). cert_dir is NULL unless it is known to differ from kubeadm's default. */
void phase_sweep(const char *root, const char *cert_dir);

/* Provide the VIP key and the member list. phase_vip_files() (phase certs) creates both on the first
 * master, but only while it has no etcd data. After that they belong to the cluster, and phase_vip_fetch()
 * (phase agent) restores a lost one from etcd. */
[[nodiscard]] int phase_vip_files(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int phase_vip_fetch(struct phase_ctx *ctx, struct error *e);
/* Reports that the kubelet's certificate would be written and returns true, if this is a dry run and
 * kubelet.conf, the source of that certificate, does not exist yet. */
bool phase_dry_kubelet(struct phase_ctx *ctx, const char *phase);
/* Fails if the clock is known to be wrong, so that nothing is signed. *e gives the system time and the
 * time of the time source. */
[[nodiscard]] int phase_clock_gate(const struct phase_ctx *ctx, struct error *e);
/* Waits only for the API server. phase_wait() also waits for the controller manager and the scheduler. */
[[nodiscard]] int phase_wait_api_server(const struct phase_ctx *ctx, struct error *e);

/* Fail as the phases certs, kubeconfig and agent would on an existing file, but change nothing. */
[[nodiscard]] int phase_certs_check(const struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int phase_agent_check(const struct phase_ctx *ctx, struct error *e);

/* Entry points for the table in phase.c. The remaining phases are in preflight/, host/ and runtime/. */
[[nodiscard]] int phase_certs(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_kubeconfig(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_etcd(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_kubelet_start(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_agent(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_wait(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_upload_config(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_mark_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_bootstrap_token(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_kubelet_finalize(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_addon(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_wait_addons(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_content(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_show_join(struct phase_ctx *ctx, const char *sub, struct error *e);

#endif
