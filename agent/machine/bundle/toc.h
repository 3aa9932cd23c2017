/* The table of contents (TOC) of an image archive that is stored as separate blobs. It is an OCI image index
 * with one more field:
 *
 *      {"schemaVersion": 2, "manifests": [...], "blobs": [{"digest": DIGEST, "size": N}]}
 *
 * The archive is the tar file that has those blobs in that order, and then the TOC as index.json. The bundle
 * service generates that file on request, because a stored list of images may lack the TOC's digest. The list
 * has the file's digest, so the bytes that these functions write must never change. */
#ifndef AGENT_BUNDLE_TOC_H
#define AGENT_BUNDLE_TOC_H

#include "agent/machine/runtime/images.h"

#define TOC_SUFFIX ".toc"

struct toc_blob {
        char digest[OCI_DIGEST];
        int64_t size;
        bool is_manifest;
};
struct toc {
        char *text; /* NULL: empty */
        char digest[OCI_DIGEST];
        struct toc_blob *blobs;
        size_t n_blobs;
};
void toc_done(struct toc *t);

/* These return 0, or a negative errno with *ret untouched: -EBADMSG for an invalid TOC. The parser is pure.
 */
int toc_parse(const char *text, size_t size, struct toc *ret);
int toc_read(int dir, const char *path, struct toc *ret);
/* Describes the wanted images and blobs of an archive. */
int toc_make(const struct image_archive *a, struct toc *ret);

/* Writes the bytes of the tar file that precede blob i. For i == t->n_blobs, writes those after the last
 * blob. Passes on a failure of the sink. */
int toc_write_framing(const struct toc *t, size_t i, image_sink_fn sink, void *target);
int64_t toc_archive_size(const struct toc *t);

#endif
