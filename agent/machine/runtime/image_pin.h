/* Protection of loaded images from the kubelet's image garbage collection. */
#ifndef AGENT_RUNTIME_IMAGE_PIN_H
#define AGENT_RUNTIME_IMAGE_PIN_H

#include "agent/base/config/settings.h"
#include "agent/machine/runtime/containerd.h"
#include "agent/machine/runtime/image_archive.h"

/* Pins the archive's wanted images, which containerd must already have. Then unpins the images of earlier
 * loads that are older versions of an image that `config` needs. Errors as in containerd.h. */
[[nodiscard]] int image_pin_archive(struct containerd *c, const struct config *config,
                                    const struct image_archive *a, struct error *e);
/* Makes `names`, which containerd must have, the images that are pinned for the cluster's list
 * (agent/machine/images/list.h). Unpins those that have left it. */
[[nodiscard]] int image_pin_listed(struct containerd *c, const struct str_list *names, struct error *e);
/* Tests whether this containerd version ("v1.7.24", "1.6.20~ds1") reports pins to the kubelet. Pure. */
bool image_pin_is_honored(const char *version);

#endif
