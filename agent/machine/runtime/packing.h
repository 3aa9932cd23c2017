/* The ways in which operators pack bundles and image archives: the compressions that triarch reads, and the
 * names of the formats that it does not. */
#ifndef AGENT_RUNTIME_PACKING_H
#define AGENT_RUNTIME_PACKING_H

#include "agent/base/common/archive_lib.h"

/* Makes a new reader accept a tar archive that is plain, or compressed with gzip, zstd, xz or bzip2. */
void packing_support(const struct archive_lib *l, struct archive *reader);
/* Explains a file that is not a tar archive. Returns -EBADMSG with *e if its format is known, or else 0. */
[[nodiscard]] int packing_explain(const char *file, struct error *e);
/* Tests whether a member is metadata that macOS or Windows adds to a directory. */
bool packing_is_metadata(const char *path);

#endif
