/* The writer of an image archive (image_archive.h). The archive has a temporary name until it is complete,
 * and never overwrites an existing file. */
#ifndef AGENT_RUNTIME_IMAGE_ARCHIVE_WRITE_H
#define AGENT_RUNTIME_IMAGE_ARCHIVE_WRITE_H

#include "agent/machine/runtime/oci.h"

struct archive_writer;
[[nodiscard]] int archive_writer_new(const char *file, struct archive_writer **ret,
                                     struct error *e); /* -EEXIST */
void archive_writer_free(struct archive_writer *w);    /* removes an unfinished archive */
DEFINE_CLEANUP(struct archive_writer *, archive_writer_free)
[[nodiscard]] int archive_writer_document(struct archive_writer *w, const char *path, const char *text,
                                          struct error *e);
[[nodiscard]] int archive_writer_blob(struct archive_writer *w, const struct oci_blob *blob, struct error *e);
[[nodiscard]] int archive_writer_data(struct archive_writer *w, const void *data, size_t size,
                                      struct error *e);
[[nodiscard]] int archive_writer_end(struct archive_writer *w, struct error *e);

#endif
