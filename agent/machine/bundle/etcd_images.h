/* The etcd images that an upgrade needs besides the one in the configuration. Calls return 0, or a negative
 * errno with *e. */
#ifndef AGENT_BUNDLE_ETCD_IMAGES_H
#define AGENT_BUNDLE_ETCD_IMAGES_H

#include "agent/base/config/settings.h"

/* Adds another tag of the etcd image in the list, unless it is there, NULL or "". */
[[nodiscard]] int etcd_images_add(struct str_list *images, const char *tag, struct error *e);
/* Adds the tag `after`, which etcd has after the upgrade, and any intermediate version before it. `after` is
 * NULL or "" if it is the one in `c`. */
[[nodiscard]] int etcd_images_add_upgrade(struct str_list *images, const struct config *c, const char *after,
                                          struct error *e);
/* Guesses `after` for a configuration that does not show the running version. Returns NULL for the tag in
 * `c`, and prints a warning if an upgrade would not keep that tag. */
const char *etcd_images_guess(const struct config *c);

#endif
