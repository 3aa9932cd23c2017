/* The phase content, which gives a new cluster the operator's images and manifests. A manifest that fails is
 * only a warning: triarch-content.service tries it again. */
#include "agent/base/common/clean.h"
#include "agent/base/common/wait.h"
#include "agent/machine/bundle/source.h"
#include "agent/machine/images/edit.h"
#include "agent/setup/init/phase_kube.h"
#include "agent/state/manifests/apply.h"
#include "agent/state/manifests/stored.h"
#include <errno.h>

enum { CALL_MS = 30000, BUSY_S = 20, POLL_MS = 500 };

static bool has_images(const struct phase_ctx *ctx) {
        return ctx->bundle && ctx->bundle->file && phase_will_run(ctx->config, "install") &&
               !ctx->one_phase && image_list_wants_bundle(ctx->config, &ctx->bundle->bundle);
}

/* A repeated init must not bring back images that were removed or replaced since. */
static int list_images(const struct phase_ctx *ctx, struct kube *k, struct error *e) {
        CLEANUP(image_list_done) struct image_list list = { 0 };
        int r = image_list_load(k, &list, e);

        if (r < 0)
                return r;
        if (*list.id)
                return 0;
        return image_list_add_bundle(k, ctx->config, &ctx->bundle->bundle, &list, e);
}

/* The service may have run just before the sets were stored. */
static int apply(const struct phase_ctx *ctx, struct kube *k, struct error *e) {
        const struct manifests_given given = { ctx->bundle ? &ctx->bundle->manifests : NULL, ctx->manifests };
        CLEANUP(inventory_done) struct inventory inventory = { 0 };
        struct waiting w = wait_begin(BUSY_S * UINT64_C(1000000), POLL_MS);
        struct error why;
        int r;

        if ((r = inventory_load(k, &inventory, e)) < 0)
                return r;
        if (*inventory.version && !*inventory.problem)
                return 0;
        if ((r = manifests_store(k, &given, e)) < 0)
                return r;
        kube_limits(k, CALL_MS, 0);
        while ((r = manifests_apply(k, &inventory, ctx->config, MANIFESTS_CHANGES, &why)) == -EBUSY) {
                if (!wait_more(&w))
                        break;
                inventory_done(&inventory);
                if ((r = inventory_load(k, &inventory, &why)) < 0)
                        break;
        }
        manifests_print_warnings(&inventory);
        if (r < 0 || manifests_failure(&inventory, &why))
                clean_line(stderr, "triarch: warning: the manifests are not applied yet: %s", why.message);
        return 0;
}

int phase_content(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(str_list_done) struct str_list refs = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = manifests_refs(ctx->config, &refs, e);

        (void)sub;
        if (r < 0 || phase_kube_absent(ctx) || (!refs.n && !has_images(ctx)))
                return r;
        if (phase_is_dry(ctx)) {
                phase_would(ctx, "content",
                            "listed the bundle's own images for all nodes, and applied the manifests");
                return 0;
        }
        if ((r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        /* Before the manifests, whose pods may need the images. */
        if (has_images(ctx)) {
                if ((r = list_images(ctx, k, e)) < 0)
                        return r;
        }
        if (!refs.n)
                return 0;
        return apply(ctx, k, e);
}
