/* The comparison of a bundle's contents with its manifest: the Kubernetes version, the architecture and the
 * image names. Digests show only that the files are unchanged. No program is run, because the operator may
 * not trust the bundle yet.
 *
 * A difference that cannot work is a negative errno with *e. Any other is a warning on stderr. */
#ifndef AGENT_BUNDLE_CLAIMS_H
#define AGENT_BUNDLE_CLAIMS_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/runtime/image_archive.h"

/* Checks one file of the bundle, and reads only as much as it needs. */
[[nodiscard]] int claims_check_file(const struct bundle *b, const struct bundle_file *f,
                                    struct block_source *content, struct error *e);
/* Checks all files of a stored bundle. */
[[nodiscard]] int claims_check_store(const struct bundle *b, const struct store *s, struct error *e);
/* Finds the version in the file of a kubelet or kubectl, without a vendor's suffix. Returns out, or NULL. */
const char *claims_program_version(const char *path, char out[TMPL_VERSION_SIZE]);

/* Tests whether the bundle has every image that a cluster with this configuration needs. */
bool claims_has_images(const struct bundle *b, const struct config *c);
/* Warns about the images that it lacks, and names the setting that would select the bundle's. */
void claims_warn_images(const struct bundle *b, const struct config *c);

#endif
