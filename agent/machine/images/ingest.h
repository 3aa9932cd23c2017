/* The copy of an operator's archive into this master's store (archives.h), in one pass. The caller holds the
 * store's lock. */
#ifndef AGENT_IMAGES_INGEST_H
#define AGENT_IMAGES_INGEST_H

#include "agent/machine/images/list.h"
#include "agent/machine/runtime/image_archive.h"

/* Marks the blobs of the wanted images as wanted. Returns the size of those that the store lacks. */
uint64_t image_ingest_plan(const struct image_archive *a);
/* Verifies and stores the wanted blobs, replaces stored copies that differ, and syncs all to disk. Sets the
 * fields archive, archive_size and toc of *ret. Returns 0, or a negative errno with *e. */
[[nodiscard]] int image_ingest(const struct image_archive *a, struct listed_image *ret, struct error *e);

#endif
