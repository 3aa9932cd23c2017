/* The directory in which the runtime unpacks images. containerd syncs its record of a layer but not the
 * layer's files, so a power failure can leave an image that is listed as complete and cannot run. */
#ifndef AGENT_RUNTIME_IMAGE_STORE_H
#define AGENT_RUNTIME_IMAGE_STORE_H

#include "agent/base/common/error.h"

struct image_store {
        char directory[PATH_MAX]; /* "" if unknown */
        char snapshotter[64];     /* "" if unknown, or if the runtime is not containerd */
};

/* Asks the runtime for its directory. */
void image_store_find(const char *cri_socket, struct image_store *ret);
/* Syncs the layers and the blobs. */
[[nodiscard]] int image_store_sync(const struct image_store *s, struct error *e);
/* Creates and syncs a hard link in containerd's directory of blobs, for containerd_adopt(). `file` is the
 * absolute path of a verified blob, and ends with its digest in hex. Returns false if that is not possible,
 * as on another file system. */
bool image_store_link(const struct image_store *s, const char *file);
/* Tests whether a path is inside the directory. */
bool image_store_contains(const struct image_store *s, const char *path);
/* Creates the lost layer directory that an error message of containerd names; its API reveals that path in
 * no other way. Returns false for any other message. containerd_unpack() restores the content. */
bool image_store_recreate(const struct image_store *s, const char *message);

#endif
