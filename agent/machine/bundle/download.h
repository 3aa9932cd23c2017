/* Downloads of the upstream programs and images. The content may come from a mirror, but its digest never
 * does: it comes from the operator, from the compiled table (digests.h), or from the original host. If an
 * image is not available that way, it comes from the registryMirrors, which the cluster trusts with tags too.
 */
#ifndef AGENT_BUNDLE_DOWNLOAD_H
#define AGENT_BUNDLE_DOWNLOAD_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/mirror.h"
#include "agent/machine/bundle/web.h"

struct download { /* all borrowed */
        struct web *web;
        const struct mirror *mirror;
        struct digests *digests; /* the operator's; may be empty */
        const struct store *store;
};

/* Downloads the release file of a component into the store. `kubernetes` is the version for the kubelet and
 * kubectl. The operator's digests may select a newer release of any other component. */
[[nodiscard]] int download_program(const struct download *d, const char *component, const char *kubernetes,
                                   struct meter_item position, char ret_digest[OCI_DIGEST], struct error *e);
/* Returns 0 if a registry offers the image, or a negative errno with *e. *ret_source is borrowed from `c`. It
 * is the entry of registryMirrors that has the image, or NULL for the original registry. */
[[nodiscard]] int download_find_image(const struct download *d, const struct config *c, const char *image,
                                      const char **ret_source, struct error *e);
/* Downloads images for this machine's architecture, and writes them to a new image archive. The store keeps
 * their layers, so that a second attempt does not download them again. `optional_source` is from
 * download_find_image() for the optional image, or NULL. */
[[nodiscard]] int download_images(const struct download *d, const struct config *c,
                                  const struct str_list *images, const char *optional_source,
                                  const char *file, struct error *e);

#endif
