/* This node's copies of the archives in the list of images. They are a store within the bundle store, so the
 * bundle service sends them. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_IMAGES_ARCHIVES_H
#define AGENT_IMAGES_ARCHIVES_H

#include "agent/machine/bundle/store.h"
#include "agent/machine/images/list.h"

extern const struct store image_archives;

/* Waits for the lock that keeps a new archive from being pruned before it is listed. Closing releases it. */
int image_archives_lock(int *ret_fd, struct error *e);
int image_archives_create(struct error *e);
/* Tests whether the archive is here. One that a stored bundle has is linked first. */
bool image_archives_have(const char *digest);
/* Deletes the archives that `keep` does not name. NULL keeps none. */
void image_archives_prune(const struct image_list *keep);

/* Fails with -ENOSPC unless that many bytes fit into the store and into the runtime's directory. */
int image_archives_check_space(const char *cri_socket, uint64_t archive_bytes, uint64_t runtime_bytes,
                               struct error *e);

#endif
