/* The blobs of one listed archive that this node still has to fetch. They become known in steps: the TOC
 * names the manifests, and those name the layers. */
#ifndef AGENT_IMAGES_NEEDS_H
#define AGENT_IMAGES_NEEDS_H

#include "agent/machine/images/archives.h"

struct image_needs {
        /* Set by the caller, and borrowed: */
        const struct listed_image *of; /* any image of the archive */
        const struct str_list *names;  /* the images to load */
        const char *cri_socket;
        struct containerd *containerd;
        bool all; /* every blob is needed, not only those that containerd lacks for these images */

        struct toc toc;
        struct image_archive *archive; /* for images_import(), once nothing is missing */
        size_t next;                   /* the blobs before this one are not missing */
};
void image_needs_done(struct image_needs *n);

/* Finds the next missing blob, as the callback of a struct fetch_queue. Checks the disk space before the
 * first layer. Returns -ENOENT if the archive has no TOC. */
[[nodiscard]] int image_needs_next(void *needs, struct bundle_file *ret, struct error *e);
/* Deletes the archive's stored blobs that do not match their digests. */
void image_needs_drop_damaged(const struct listed_image *of);

/* Estimates the space of one image in the runtime. A shared layer counts for the first wanted image. */
uint64_t image_disk_size(const struct image_archive *a, size_t at);
/* Does the same for all wanted images, without the layers that `runtime` has. It may be NULL. */
uint64_t image_space_needed(const struct image_archive *a, struct containerd *runtime);

#endif
