/* The images that a route needs on this master, in addition to those of the current generation. */
#ifndef AGENT_ROLLOUT_CHANGE_IMAGES_H
#define AGENT_ROLLOUT_CHANGE_IMAGES_H

#include "agent/lifecycle/rollout/core/rendered.h"

/* Checks the images of each generation in the route, using it as t->to. With `fetch`, it loads them from
 * the archive ("" for none) and then pulls from registries; each image that fails is an error in
 * t->findings. Without `fetch`, each missing image is a note. Returns a negative errno with *e if the
 * runtime does not respond. */
[[nodiscard]] int change_images(const struct transition *t, const json_t *route, const char *archive,
                                bool fetch, struct error *e);

#endif
