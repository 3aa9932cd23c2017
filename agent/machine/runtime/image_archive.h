/* Image archives: a tar file with the OCI image layout (image-spec 1.1), plus the manifest.json that
 * `docker load` needs. Both `ctr images import` and `docker load` can read it. triarch also reads archives
 * from `ctr images export` and from `docker save` of Docker 25 or later, optionally compressed
 * (packing.h).
 *
 * An archive is read twice. The first pass verifies every digest, so that a truncated or corrupt archive
 * is rejected before any of it is used. */
#ifndef AGENT_RUNTIME_IMAGE_ARCHIVE_H
#define AGENT_RUNTIME_IMAGE_ARCHIVE_H

#include "agent/machine/runtime/oci.h"
#include <jansson.h>
#include <sys/types.h>

enum { ARCHIVE_MAX_BLOBS = 4096 };

struct archive_blob {
        char digest[OCI_DIGEST];
        uint64_t size;
        char *document; /* the content, if it may be an index or manifest: small, and apparently JSON */
        bool wanted;    /* set by the caller */
};
struct archive_image {
        char name[OCI_NAME];  /* full name */
        struct oci_blob blob; /* the manifest for this machine */
        struct oci_manifest manifest;
        char index[OCI_DIGEST]; /* the multi-platform index that has the manifest; "" if none is known */
        char arch[32];          /* from its configuration; "" if not specified */
        bool wanted;            /* set by the caller */
};
struct image_archive {
        char file[PATH_MAX];
        struct archive_blob *blobs;
        size_t n_blobs;
        struct archive_image **images; /* all their blobs are in the archive */
        size_t n_images;
};

/* Reads and verifies `file`. Returns 0, -EBADMSG with *e if it is truncated, corrupt or not an image
 * archive, -ENOEXEC if its index is for another architecture, or another negative errno. */
[[nodiscard]] int image_archive_read(const char *file, struct image_archive **ret, struct error *e);
/* Does the same, but skips large blobs. The caller must verify them in the second pass. */
[[nodiscard]] int image_archive_skim(const char *file, struct image_archive **ret, struct error *e);
/* Works like image_archive_read() for data in memory. `name` is used as the file name in messages. */
[[nodiscard]] int image_archive_parse(const void *data, size_t size, const char *name,
                                      struct image_archive **ret, struct error *e);
/* Does the same for a stream. `next` returns the size of the next block, 0 at the end, or a negative errno.
 */
struct block_source {
        ssize_t (*next)(void *userdata, const void **ret_block);
        void *userdata;
};
[[nodiscard]] int image_archive_scan(struct block_source *source, const char *name,
                                     struct image_archive **ret, struct error *e);
/* Sets a->images from the text of index.json. a->blobs must be set, with the documents of the manifests. */
[[nodiscard]] int image_archive_resolve(struct image_archive *a, const char *text, struct error *e);
/* Sets *e for a damaged archive, and returns -EBADMSG. */
[[nodiscard]] int image_archive_bad(const struct image_archive *a, struct error *e, const char *fmt, ...)
        PRINTF_LIKE(3, 4);
/* Returns -ENOEXEC with *e if all images are for another architecture. If only some are, prints a warning for
 * each. */
[[nodiscard]] int image_archive_check_arch(const struct image_archive *a, struct error *e);
void image_archive_free(struct image_archive *a);
DEFINE_CLEANUP(struct image_archive *, image_archive_free)
struct archive_blob *image_archive_blob(const struct image_archive *a, const char *digest);
/* Returns true if the archive has an image of exactly this name. */
bool image_archive_has(const struct image_archive *a, const char *name);
/* Returns the image's manifest, configuration and layers in turn, and then NULL. */
const struct oci_blob *archive_image_blob(const struct archive_image *image, size_t i);
/* Marks the images in `names` as wanted, or all if it is empty. Returns -ENOENT if one is missing. */
struct str_list;
[[nodiscard]] int image_archive_select(const struct image_archive *a, const struct str_list *names,
                                       struct error *e);
/* Builds an image's entry of index.json. `index` is as in struct archive_image. */
json_t *image_archive_entry(const char *name, const struct oci_blob *manifest, const char *index);

/* The second pass: image_archive_each() calls `take` for each `wanted` blob, in archive order. `take` may
 * read the content with image_archive_data(), and stops the pass by returning a negative errno. */
struct archive_stream;
typedef int (*archive_take_fn)(void *userdata, const struct archive_blob *blob, struct archive_stream *s,
                               struct error *e);
[[nodiscard]] int image_archive_each(const struct image_archive *a, archive_take_fn take, void *userdata,
                                     struct error *e);
/* Returns the number of bytes stored in `to`, 0 at the end of the blob, or a negative errno. */
ssize_t image_archive_data(struct archive_stream *s, void *to, size_t room);

#endif
