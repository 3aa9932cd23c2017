/* Changes to the list of images, on a master. They store and list; sync.h loads. Calls print progress to
 * stdout, and return a negative errno with *e on failure. *ret is the new list, and needs image_list_done()
 * in every case. */
#ifndef AGENT_IMAGES_EDIT_H
#define AGENT_IMAGES_EDIT_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/manifest.h"
#include "agent/machine/images/list.h"

/* Verifies an archive, copies it into this master's store, and lists all its images. */
[[nodiscard]] int image_list_add(struct kube *k, const struct config *c, const char *file,
                                 struct image_list *ret, struct error *e);
/* Tests whether the bundle has an image for all nodes; see application_has_image(). */
bool image_list_wants_bundle(const struct config *c, const struct bundle *b);
/* Lists those images of a bundle that is in this master's store. */
[[nodiscard]] int image_list_add_bundle(struct kube *k, const struct config *c, const struct bundle *b,
                                        struct image_list *ret, struct error *e);
/* Stores the archive of an image that came from a bundle, if this master has that bundle. The caller holds
 * the lock of the archives. */
void image_list_restore_bundled(const struct config *c, const struct listed_image *of);
/* Removes images by name. Refuses unknown ones, and those that the cluster itself runs. */
[[nodiscard]] int image_list_delete(struct kube *k, const struct config *c, const struct str_list *names,
                                    struct image_list *ret, struct error *e);

#endif
