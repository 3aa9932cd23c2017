/* One node's part in the list of images: it fetches the blobs that it needs from a master, loads and pins
 * their images, unpins those that have left the list, and reports on its Node. It keeps no state, so it also
 * restores an image that was deleted. Blocking. */
#ifndef AGENT_IMAGES_SYNC_H
#define AGENT_IMAGES_SYNC_H

#include "agent/base/clients/kube.h"
#include "agent/machine/bundle/node_fetch.h"

struct image_node { /* all fields are borrowed */
        struct kube *kube;
        const struct config *config; /* for the node's name and runtime */
        const struct node_sources *from;
        bool serves; /* a master keeps every archive */
};

/* Returns 0, also if the cluster has no list, or a negative errno with *e. */
[[nodiscard]] int image_sync(const struct image_node *n, struct error *e);
/* Does the same, but saves a request if the caller has just read its Node. `object` may be NULL. */
[[nodiscard]] int image_sync_with(const struct image_node *n, json_t *object, struct error *e);

#endif
