/* The assembly of a bundle, from downloads or from the operator's own files. Progress is printed to stdout.
 * Calls return 0, or a negative errno with *e. */
#ifndef AGENT_BUNDLE_CREATE_H
#define AGENT_BUNDLE_CREATE_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/application.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/store.h"

struct bundle_recipe { /* the options of `bundle create`; borrowed, and NULL if not given */
        const char *mirror, *digests;
        const char *from;                      /* a directory with the programs */
        const char *images;                    /* an image archive */
        const char *etcd;                      /* its tag after an upgrade: see etcd_images.h */
        const struct manifest_set *manifests;  /* to carry */
        const struct application *application; /* its images are added to the cluster's */
};

/* Validates the options without downloading or writing anything. *ret has the versions that a download gets.
 */
[[nodiscard]] int bundle_recipe_check(const struct bundle_recipe *r, struct runtime_versions *ret,
                                      struct error *e);
/* Returns the version of the kubelet in the directory, without a vendor's suffix, or NULL if it is unknown.
 */
const char *bundle_kubelet_version(const char *dir, char out[TMPL_VERSION_SIZE]);

/* Adds a bundle with the Kubernetes version and the images of `c` to the store. After a failure, the store
 * keeps the downloads for the next attempt. `root` is "" or the --root directory. *ret needs bundle_done() in
 * every case. */
[[nodiscard]] int bundle_assemble(const struct bundle_recipe *r, const char *root, const struct config *c,
                                  const struct store *into, struct bundle *ret, struct error *e);
/* Writes a bundle to a new file, with the directory FILE.partial as a temporary store. */
[[nodiscard]] int bundle_create(const struct bundle_recipe *r, const struct config *c, const char *file,
                                struct bundle *ret, struct error *e);
/* Verifies the bundle in the file `from`, and writes a signed copy in the same way. */
[[nodiscard]] int bundle_create_signed(const char *from, const struct bundle_signer *signer, const char *file,
                                       struct bundle *ret, struct error *e);

#endif
