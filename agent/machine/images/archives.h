/* This node's copies of the archives in the list of images. They are within the bundle store, so the bundle
 * service sends them. An archive has one of two forms:
 *
 *      images/HEX.toc    its table of contents (agent/machine/bundle/toc.h), with
 *      images/blobs/     a store that has the blobs of all archives, and each TOC under its own digest
 *
 *      images/HEX        the whole file, if it came from a master of an older release
 *
 * Calls return 0, or a negative errno with *e. */
#ifndef AGENT_IMAGES_ARCHIVES_H
#define AGENT_IMAGES_ARCHIVES_H

#include "agent/machine/bundle/store.h"
#include "agent/machine/bundle/toc.h"
#include "agent/machine/images/list.h"

extern const struct store image_archives, image_blobs;

/* Waits for the lock that keeps a new archive from being pruned before it is listed. Closing releases it. */
[[nodiscard]] int image_archives_lock(int *ret_fd, struct error *e);
[[nodiscard]] int image_archives_create(struct error *e);
/* Tests whether the whole file is here. One that a stored bundle has is linked first. */
bool image_archives_have(const char *digest);
/* Tests whether this master has no source for the list's image number i: neither its archive, nor the bundle
 * that it came from. Changes nothing. */
bool image_archives_lack(const struct image_list *l, size_t i);
/* Formats the path of an archive's TOC. Returns out. */
const char *image_archives_toc_path(const char *archive, char out[PATH_MAX]);
/* Stores a TOC under both names, which also syncs the names of the blobs. */
[[nodiscard]] int image_archives_put_toc(const char *archive, const struct toc *t, struct error *e);
/* Deletes the archives and blobs that `keep` does not need. NULL keeps none. */
void image_archives_prune(const struct image_list *keep);

/* Fails with -ENOSPC unless that many bytes fit into the store and into the runtime's directory. */
[[nodiscard]] int image_archives_check_space(const char *cri_socket, uint64_t archive_bytes,
                                             uint64_t runtime_bytes, struct error *e);

#endif
