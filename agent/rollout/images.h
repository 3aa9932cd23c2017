/* The images that a route needs on this master, beyond those of the proven generation. */
#ifndef AGENT_ROLLOUT_IMAGES_H
#define AGENT_ROLLOUT_IMAGES_H

#include "agent/rollout/rendered.h"

/* l->to is each generation of the route in turn. fetch: from the archive ("": none), then from registries;
 * each that cannot be had is an error in l->findings. Otherwise each that is missing is a note. Negative with
 * *e: the runtime does not answer. */
int change_images(const struct hop *l, const json_t *route, const char *archive, bool fetch, struct error *e);

#endif
