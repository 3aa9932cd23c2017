/* The phases of init, shared with join: each converges (what is there and fits is kept, what is
 * missing is made, what does not fit is an error), so that a killed run can be run again. */
#ifndef AGENT_INIT_PHASE_H
#define AGENT_INIT_PHASE_H

#include "agent/render/output.h"

struct phase {
        const char *name, *alias; /* "kubelet-start", "kubelet" */
        const char *sub;          /* "all apiserver ...": NULL when it has no sub-phases */
        const char *help;
        /* NULL or one of the sub-phases; NULL is the same as "all". */
        int (*run)(struct phase_ctx *ctx, const char *sub, struct error *e);
};

const struct phase *phase_find(const char *name);
const struct phase *phase_at(size_t i); /* in the order of init; NULL past the end */
/* The i-th sub-phase, into out; false past the end. */
bool phase_sub(const struct phase *p, size_t i, char out[64]);
bool phase_has_sub(const struct phase *p, const char *sub);
/* It needs no address: neither this machine's nor the cluster's. */
bool phase_placeless(const struct phase *p, const char *sub);
/* Unknown entries of --skip-phases ("certs" or "certs/apiserver") are EXIT_INPUT. */
int phase_check_skips(const struct config *c, struct error *e);
/* One phase, all of it, without what config->skip_phases names. */
int phase_run(struct phase_ctx *ctx, const char *name, struct error *e);
/* All phases in the order of init, without those that config->skip_phases names. */
int phase_run_all(struct phase_ctx *ctx, struct error *e);
/* Remove the temporary files of a run that was killed (agent/util/file.h names them), under phase_lock().
 * cert_dir: NULL when it is not known to be another than kubeadm's. */
void phase_sweep(const char *root, const char *cert_dir);

/* The key of the sealed transport and the list of the address's members (certs). The first master makes both,
 * as long as it has no etcd: from then on they are the cluster's, and a lost one comes back from etcd
 * (agent). */
int phase_vip_files(struct phase_ctx *ctx, struct error *e);
int phase_vip_fetch(struct phase_ctx *ctx, struct error *e);
/* In a dry run, while kubelet.conf is not there yet, whose certificate the kubelet would be given: says so.
 */
bool phase_dry_kubelet(struct phase_ctx *ctx, const char *phase);
/* Refuses to sign while the clock is known to be wrong, with both times in *e. */
int phase_clock_gate(const struct phase_ctx *ctx, struct error *e);
/* The API server alone; phase_wait() waits for controller-manager and scheduler, too. */
int phase_wait_api_server(const struct phase_ctx *ctx, struct error *e);

/* The phases themselves (the table of phase.c); the others are in preflight/, host/ and runtime/. */
int phase_certs(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_kubeconfig(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_etcd(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_kubelet_start(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_agent(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_wait(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_upload_config(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_mark_control_plane(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_bootstrap_token(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_kubelet_finalize(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_addon(struct phase_ctx *ctx, const char *sub, struct error *e);
int phase_show_join(struct phase_ctx *ctx, const char *sub, struct error *e);

#endif
