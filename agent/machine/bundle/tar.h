/* Bundle files, and the tar archives in which upstream projects release their programs. A bundle file has
 * the manifest and the files that it lists (manifest.h), and may be compressed, or repacked with a
 * directory around its files. The name
 * of a member is only compared with the manifest and never used as a path, so no member can be written
 * outside the store. Everything is streamed.
 *
 * Calls return 0, or a negative errno with *e. -EBADMSG means that the file is truncated or altered. */
#ifndef AGENT_BUNDLE_TAR_H
#define AGENT_BUNDLE_TAR_H

#include "agent/base/config/context.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/runtime/image_archive.h"
#include "agent/state/manifests/set.h"

enum { BUNDLE_USES_ALL = PHASE_GETS_KUBELET | PHASE_GETS_IMAGES };

/* Reads only the manifest. *ret needs bundle_done() in every case. */
[[nodiscard]] int bundle_tar_manifest(const char *file, struct bundle *ret, struct error *e);
/* Verifies every member against the manifest `b`, including its claims (claims.h). If `into` is not NULL,
 * also adds the bundle to that store; after a failure the store has no part of it. `uses` has
 * PHASE_GETS_KUBELET and PHASE_GETS_IMAGES if the caller needs these members. A false claim about an unused
 * one is only a warning. */
[[nodiscard]] int bundle_tar_read(const char *file, const struct bundle *b, unsigned uses,
                                  const struct store *into, struct error *e);
/* Reads and verifies the Kubernetes manifests, if `b` has any. *ret needs manifest_set_done() in every case.
 */
[[nodiscard]] int bundle_tar_manifest_set(const char *file, const struct bundle *b, struct manifest_set *ret,
                                          struct error *e);
/* Reads the image archive for a preview, without comparing it with the manifest. */
[[nodiscard]] int bundle_tar_images(const char *file, struct image_archive **ret, struct error *e);
/* Writes a bundle from the store to a new file. The same contents give the same bytes. `set` is used only if
 * `b` has manifests. The file then has mode 0600. */
[[nodiscard]] int bundle_tar_write(const char *file, const struct bundle *b, const struct store *from,
                                   const struct manifest_set *set, struct error *e);

/* Adds the executable members of a release archive to the store, and to `b` as files of the component. */
[[nodiscard]] int bundle_tar_unpack(const char *file, const char *component, const struct store *into,
                                    struct bundle *b, struct error *e);
/* Appends a completed part to b->files. */
[[nodiscard]] int bundle_add(struct bundle *b, const char *component, const char *name,
                             const struct store_part *p, struct error *e);

#endif
