#include "agent/machine/bundle/source.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/progress.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>

/* Bundles of older releases do not list the images of their application. */
static int find_application(struct bundle_source *s, struct error *e) {
        CLEANUP(application_done) struct application a = { 0 };
        struct error unused;

        (void)application_add_manifests(&a, &s->manifests,
                                        &unused); /* it may name a skipped, invalid image */
        return application_mark(&a, &s->bundle, e);
}

int bundle_source_open(struct bundle_source *s, struct error *e) {
        int r;

        if (s->file && s->download)
                return error_set(e, EXIT_INPUT, "--bundle and --download cannot be used together");
        if (!s->download && (s->recipe.mirror || s->recipe.digests))
                return error_set(e, EXIT_INPUT, "%s requires --download",
                                 s->recipe.mirror ? "--mirror" : "--digests");
        if (!s->file)
                return bundle_recipe_check(&s->recipe, &s->bundle.runtime, e);
        if ((r = bundle_tar_manifest(s->file, &s->bundle, e)) < 0 ||
            (r = bundle_check_arch(&s->bundle, s->file, e)) < 0)
                return r;
        if ((r = bundle_tar_manifest_set(s->file, &s->bundle, &s->manifests, e)) < 0)
                return r;
        if (s->bundle.application_images)
                return 0;
        return find_application(s, e);
}

int bundle_source_verify(const struct bundle_source *s, const struct config *c, struct error *e) {
        if (s->download && c->bundle_keys.n > 0)
                return error_set(e, EXIT_INPUT,
                                 "--download cannot be used, because bundleKeys requires a signed bundle. "
                                 "Run `triarch bundle create` and `triarch bundle sign`, then use --bundle");
        if (!s->file)
                return 0;
        return bundle_verify(&s->bundle, &c->bundle_keys, s->file, e);
}

int bundle_source_check(const struct bundle_source *s, const struct config *c, struct error *e) {
        const char *version = c->kubernetes_version;

        if (!s->file || !strcmp(s->bundle.version, version))
                return bundle_source_verify(s, c, e);
        return error_at(e, s->file, 0, 0,
                        "the bundle is for Kubernetes %s, but %s is required. Specify the bundle's version, "
                        "or create a bundle "
                        "with --kubernetes-version %s",
                        s->bundle.version, version, version);
}

void bundle_source_warn(const struct bundle_source *s, const struct config *c) {
        if (bundle_source_given(s) && !runtime_is_containerd(c))
                clean_line(stderr, "triarch: warning: the bundle's images are not used, because triarch can "
                                   "load them only into containerd. Nodes must pull them");
        else if (s->file)
                claims_warn_images(&s->bundle, c);
}

/* Applies --digests to a bundle that an earlier run has stored. Its release archives and image indexes no
 * longer exist. */
static int verify_stored(const char *file, const struct bundle *b, struct error *e) {
        CLEANUP(digests_done) struct digests d = { 0 };
        int r;

        progress_print("[bundle] Kubernetes %s is already in " BUNDLE_STORE ", so nothing is downloaded",
                       b->version);
        if (!file)
                return 0;
        if ((r = digests_load(file, &d, e)) < 0 || (r = digests_verify_bundle(&d, b, e)) < 0)
                return r;
        digests_warn_unused(&d, NULL);
        return 0;
}

static unsigned used_here(const char *root, const struct config *c) {
        const struct phase_ctx ctx = { .root = root, .config = c };

        return bundle_install_needs(&ctx) | (runtime_is_containerd(c) ? PHASE_GETS_IMAGES : 0);
}

bool bundle_source_is_stored(const struct bundle_source *s, const struct store *store, const struct config *c,
                             struct bundle *ret) {
        struct error unused;

        if (store_load(store, c->kubernetes_version, ret, &unused) < 0)
                return false;
        for (enum runtime_part p = 0; s->refresh && p < RUNTIME_PARTS; p++)
                if (strverscmp(ret->runtime.of[p], s->bundle.runtime.of[p]) < 0)
                        return false;
        return !store_missing_bytes(store, ret) && claims_has_images(ret, c);
}

int bundle_source_store(const struct bundle_source *s, const char *root, const struct config *c,
                        struct bundle *ret, struct error *e) {
        struct store store;
        char size[24];
        int r = store_of_machine(root, &store, e);

        *ret = (struct bundle){ 0 };
        if (r < 0)
                return r;
        store.pending = s->pending;
        if (s->download) {
                if (bundle_source_is_stored(s, &store, c, ret))
                        return verify_stored(s->recipe.digests, ret, e);
                bundle_done(ret);
                return bundle_assemble(&s->recipe, root, c, &store, ret, e);
        }
        progress_print("[bundle] verifying %s (Kubernetes %s, %s)", s->file, s->bundle.version,
                       images_size(bundle_size(&s->bundle), size));
        r = bundle_tar_read(s->file, &s->bundle, used_here(root, c), &store, e);
        if (r == 0 && s->pending) /* the files of the previous pending bundle */
                store_prune(&store, NULL);
        if (r < 0)
                return r;
        return store_load(&store, s->bundle.id, ret, e);
}

int bundle_images_load(const struct config *c, const struct str_list *images, const char *file,
                       const struct bundle *b, struct error *e) {
        static const struct store temporary = { .dir = BUNDLE_STORE ".load" };
        static const char *const nothing[] = { NULL };
        char path[PATH_MAX];
        int r;

        if ((r = bundle_check_arch(b, file, e)) < 0 || (r = bundle_verify(b, &c->bundle_keys, file, e)) < 0 ||
            (r = bundle_tar_read(file, b, PHASE_GETS_IMAGES, &temporary, e)) < 0)
                return r;
        store_path(&temporary, bundle_find(b, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR)->digest, path);
        r = images_load(c, images, path, e);
        store_prune(&temporary, nothing);
        return r;
}

/* Returns true if a repeated init would roll back an upgrade or a newer bundle. */
static bool is_superseded(const struct phase_ctx *ctx, const struct bundle_source *s) {
        const struct config *c = ctx->config;

        if (ctx->upgraded && s->file && strcmp(s->bundle.version, c->kubernetes_version) != 0)
                return true;
        return !ctx->one_phase && c->bundle.id && strcmp(s->bundle.id, c->bundle.id) != 0;
}

static int dry_run(struct phase_ctx *ctx, const struct bundle_source *s, struct error *e) {
        int r;

        if (!s->file) {
                phase_would(ctx, "install", "downloaded Kubernetes %s, and installed the missing programs",
                            ctx->config->kubernetes_version);
                return 0;
        }
        if ((r = bundle_tar_read(s->file, &s->bundle, used_here(ctx->root, ctx->config), NULL, e)) < 0)
                return r;
        return bundle_install(ctx, &s->bundle, e);
}

int phase_install(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const struct bundle_source *s = ctx->bundle;
        int r;

        (void)sub;
        if (!s && ctx->one_phase)
                return error_set(e, EXIT_INPUT, "the phase install requires --bundle FILE or --download");
        if (!s || is_superseded(ctx, s))
                return 0;
        bundle_source_warn(s, ctx->config);
        if (s->file) {
                if ((r = bundle_install_check(ctx, &s->bundle, e)) < 0)
                        return r;
        }
        if (phase_is_dry(ctx))
                return dry_run(ctx, s, e);
        if ((r = bundle_source_store(s, ctx->root, ctx->config, &b, e)) < 0)
                return r;
        /* The contents of a download are known only now. */
        if (s->download) {
                if ((r = bundle_install_check(ctx, &b, e)) < 0)
                        return r;
        }
        return bundle_install(ctx, &b, e);
}
