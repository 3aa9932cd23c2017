/* The search for the images that an object names. Operators take images from arguments, variables, ConfigMaps
 * and custom resources, where only the form of a word and its context show that it is one. Secrets are not
 * searched, because the results are printed. Pure. */
#ifndef AGENT_MANIFESTS_IMAGE_SEARCH_H
#define AGENT_MANIFESTS_IMAGE_SEARCH_H

#include "agent/state/manifests/set.h"

struct image_use { /* borrowed during the callback */
        const struct manifest *in;
        const char *name;        /* as written, and possibly invalid */
        bool likely;             /* a guess; otherwise it is the image of a container or of an image volume */
        const char *pull_policy; /* "" if none is given */
};
/* A negative result stops the search, and is returned. */
typedef int (*image_use_fn)(void *userdata, const struct image_use *use);
int image_search(const struct manifest *m, image_use_fn fn, void *userdata);

#endif
