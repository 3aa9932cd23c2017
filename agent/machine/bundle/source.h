/* The bundle that `init` or `upgrade` is given: a file (--bundle), or one to download (--download). Calls
 * return 0, or a negative errno with *e. */
#ifndef AGENT_BUNDLE_SOURCE_H
#define AGENT_BUNDLE_SOURCE_H

#include "agent/base/config/context.h"
#include "agent/machine/bundle/create.h"

struct bundle_source {
        const char *file; /* the options, borrowed */
        bool download;
        bool allow_older_runtime;
        struct bundle_recipe recipe;
        bool refresh; /* a download replaces a stored bundle that has an older runtime */
        bool pending; /* see struct store */
        struct bundle
                bundle; /* the file's manifest, after bundle_source_open(); of a download, only `runtime` */
        struct manifest_set manifests; /* the same for its Kubernetes manifests */
};
static inline void bundle_source_done(struct bundle_source *s) {
        bundle_done(&s->bundle);
        manifest_set_done(&s->manifests);
}
static inline bool bundle_source_given(const struct bundle_source *s) {
        return s->file || s->download;
}

/* Validates the options, and reads the file's manifest. Changes nothing. */
[[nodiscard]] int bundle_source_open(struct bundle_source *s, struct error *e);
/* Fails if `c` has bundleKeys and none has signed the file. A download is never signed. */
[[nodiscard]] int bundle_source_verify(const struct bundle_source *s, const struct config *c,
                                       struct error *e);
/* Also fails if the file is for another Kubernetes version. */
[[nodiscard]] int bundle_source_check(const struct bundle_source *s, const struct config *c, struct error *e);
/* Warns if the bundle will not supply all images of `c`. */
void bundle_source_warn(const struct bundle_source *s, const struct config *c);
/* Loads the stored bundle that makes a download unnecessary. Returns false if there is none. *ret needs
 * bundle_done() in every case. */
bool bundle_source_is_stored(const struct bundle_source *s, const struct store *store, const struct config *c,
                             struct bundle *ret);
/* Adds the bundle to the machine's store, and loads its manifest from there. A download gets the version and
 * images of `c`. *ret needs bundle_done() in every case. */
[[nodiscard]] int bundle_source_store(const struct bundle_source *s, const char *root, const struct config *c,
                                      struct bundle *ret, struct error *e);

/* Works like images_load() for a bundle file with the manifest `b`. */
[[nodiscard]] int bundle_images_load(const struct config *c, const struct str_list *images, const char *file,
                                     const struct bundle *b, struct error *e);

/* The phase `install` of init. It stores and installs ctx->bundle, and does nothing if that is NULL. */
[[nodiscard]] int phase_install(struct phase_ctx *ctx, const char *sub, struct error *e);

#endif
