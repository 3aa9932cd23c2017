#include "agent/lifecycle/node/phases.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/images.h"

/* Borrows what the phases need, but no rollout sends to a worker. */
static void add_joined(const struct config *joined, struct config *c) {
        c->cni = joined->cni;
        c->flannel_backend = joined->flannel_backend;
        c->pod_subnet = joined->pod_subnet;
        c->service_subnet = joined->service_subnet;
        c->cluster_dns = joined->cluster_dns;
        c->proxy_disabled = joined->proxy_disabled;
        c->kube_proxy_config_text = joined->kube_proxy_config_text;
        c->kubelet_extra_args = joined->kubelet_extra_args;
        c->skip_phases = joined->skip_phases;
        c->ignore_preflight_errors = joined->ignore_preflight_errors;
}

int node_with_context(const char *root, node_context_fn fn, void *userdata, struct error *e) {
        CLEANUP(sync_done) struct sync s;
        CLEANUP(sync_config_done) struct sync_config config = { 0 };
        struct phase_ctx ctx = { .config = &config.c, .root = root, .join = true, .worker = true };
        int r;

        if ((r = sync_identify(root, &s, e)) < 0 || (r = sync_journal_load(root, &s.journal, e)) < 0)
                return r;
        if (!s.journal.applied.config || s.journal.undo.spec.config)
                return error_set(e, EXIT_FAILED, "this worker is being updated. Try again in a few minutes");
        sync_config_make(&s, &s.journal.applied, &config);
        if (s.joined)
                add_joined(s.joined, &config.c);
        else
                config.c.advertise_address = NULL; /* only its Node has it */
        return fn(&ctx, userdata, e);
}

static int pull_sandbox(struct phase_ctx *ctx, const char *sub, struct error *e) {
        const struct images_pull pull = { .config = ctx->config,
                                          .policy = ctx->config->image_pull_policy,
                                          .parallel = 1 };
        char image[RUNTIME_IMAGE_SIZE], *names[] = { image };
        struct image_result result = { 0 };
        int r = runtime_sandbox(ctx, image, sizeof image, e);

        (void)sub;
        if (r < 0 || is_offline_root(ctx->root) || phase_is_dry(ctx))
                return r;
        r = images_pull(&pull, &(struct str_list){ names, 1 }, &result, e);
        if (result.outcome == IMAGE_FAILED)
                *e = result.error;
        return r;
}

typedef int (*phase_fn)(struct phase_ctx *ctx, const char *sub, struct error *e);

static phase_fn find_phase(const char *name) {
        if (!strcmp(name, "host"))
                return phase_host;
        if (!strcmp(name, "runtime"))
                return phase_runtime;
        return strcmp(name, "images") ? NULL : pull_sandbox;
}

bool node_has_phase(const char *root, const char *phase) {
        return find_phase(phase) && root_has(root, SYNC_JOURNAL);
}

static int run_phase(struct phase_ctx *ctx, void *userdata, struct error *e) {
        const struct node_phase *phase = userdata;
        const phase_fn run = find_phase(phase->name);
        struct config config = *ctx->config;
        struct phase_ctx own = *ctx;

        if (!run)
                return error_set(e, EXIT_INPUT, "a worker has no phase %s", phase->name);
        config.dry_run = phase->dry_run;
        own.config = &config;
        return run(&own, phase->sub, e);
}

int node_run_phase(const char *root, struct node_phase *phase, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase->dry_run ? 0 : phase_lock(root, &lock, e);

        if (r < 0)
                return r;
        return node_with_context(root, run_phase, phase, e);
}
