#include "agent/machine/runtime/images.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/preflight/checks.h"
#include "templates/removed.h"
#include <errno.h>

void preflight_cri(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_version version;
        struct cri_status status;
        struct error e;

        /* The phase runtime will configure, start and check the runtime. */
        if (runtime_will_do(p->ctx))
                return;
        if (cri_new(p->ctx->config->cri_socket, &cri, &e) < 0 || cri_version(cri, &version, &e) < 0 ||
            cri_status(cri, &status, &e) < 0)
                preflight_add(p, c->level, c->name, "%s", e.message);
        else if (!status.runtime_ready)
                preflight_add(p, c->level, c->name, "%s %s at %s is not ready: %s", version.name,
                              version.version, cri_socket_path(p->ctx->config->cri_socket),
                              status.runtime_message);
}

void preflight_runtime_version(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_version version;
        const char *kubernetes = p->ctx->config->kubernetes_version;
        char runtime[sizeof version + sizeof "://"], why[160];
        const enum preflight_level level = preflight_level_if(p, tmpl_removed_cgroup_driver(kubernetes));
        struct error e;
        bool systemd;

        /* An unreachable runtime is reported by the previous check. */
        if (cri_new(p->ctx->config->cri_socket, &cri, &e) < 0 || cri_version(cri, &version, &e) < 0)
                return;
        snprintf(runtime, sizeof runtime, "%s://%s", version.name, version.version);
        if (tmpl_removed_runtime(kubernetes, runtime, why, sizeof why))
                preflight_add(p, level, c->name, "%s", why);
        else if (cri_cgroup_systemd(cri, &systemd, &e) == -EOPNOTSUPP)
                preflight_add(p, level, c->name,
                              "%s %s does not report its cgroup driver (CRI RuntimeConfig). Make sure that "
                              "the kubelet is configured with the same driver, or use containerd 2.0 or "
                              "CRI-O 1.28 or later",
                              version.name, version.version);
}

void preflight_cni(struct preflight *p, const struct preflight_check *c) {
        char text[RUNTIME_MISSING_SIZE];

        if (!(p->ctx->gets & PHASE_GETS_CNI) && runtime_cni_missing(p->ctx, text))
                preflight_add(p, c->level, c->name, "%s", text);
}

/* Pulls the cluster's images according to imagePullPolicy, and adds a finding for each image that fails.
 * Returns a negative errno with *e if the runtime is unreachable. */
static int pull_images(struct preflight *p, struct error *e) {
        CLEANUP(str_list_done) struct str_list images = { 0 };
        CLEANUP(freep) struct image_result *results = NULL;
        const struct config *c = p->ctx->config;
        const struct images_pull q = { .config = c,
                                       .policy = c->image_pull_policy,
                                       .parallel = c->image_pull_serial ? 1 : IMAGES_PARALLEL,
                                       .quiet = !p->ctx->verbose };
        int r = images_list(c, &images, e);

        if (r < 0)
                return r;
        images_drop_optional(&images);
        if (!(results = calloc(images.n + 1, sizeof *results)))
                return error_memory(e);
        r = images_pull(&q, &images, results, e);
        for (size_t i = 0; i < images.n; i++)
                if (results[i].outcome == IMAGE_FAILED)
                        preflight_add(p, PREFLIGHT_ERROR, "ImagePull", "%s", results[i].error.message);
        return r == -ENOENT && p->n ? 0 : r;
}

void preflight_images(struct preflight *p, const struct preflight_check *c) {
        struct error e;

        (void)c;
        /* An unreachable runtime is reported by another check. If the runtime is about to be configured,
         * the phase images pulls afterwards. */
        if (!runtime_will_do(p->ctx) && !(p->ctx->gets & PHASE_GETS_IMAGES) &&
            !phase_ignored(p->ctx->config, "ImagePull"))
                (void)pull_images(p, &e);
}

int phase_images(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(freep) struct preflight *p = calloc(1, sizeof *p);
        const struct config *c = ctx->config;
        int r;

        (void)sub;
        if ((r = bundle_install_images(ctx, e)) < 0)
                return r;
        if (is_offline_root(ctx->root) || ctx->worker || c->dry_run || phase_ignored(c, "ImagePull"))
                return 0;
        if (!p)
                return error_memory(e);
        p->ctx = ctx;
        r = pull_images(p, e);
        if (r < 0 && phase_ignored(c, "CRI")) {
                clean_line(stdout, "[images] skipped: %s", e->message);
                return 0;
        }
        fflush(stdout);
        if (r < 0 || !preflight_verdict(c, p->v, p->n, stderr))
                return r;
        error_set(e, EXIT_PREFLIGHT,
                  "failed to pull %zu %s. Run the command again to retry; images that were pulled are kept. "
                  "Use --ignore-preflight-errors=ImagePull to let the kubelet pull them instead",
                  p->n, p->n == 1 ? "image" : "images");
        return -EPERM;
}
