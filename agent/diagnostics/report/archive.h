/* A writer for gzip-compressed tar archives, based on libarchive. The library is loaded only when the
 * first archive is created. The agent is the same program, and would otherwise use more memory and start
 * more slowly. */
#ifndef AGENT_REPORT_ARCHIVE_H
#define AGENT_REPORT_ARCHIVE_H

#include "agent/base/common/error.h"
#include <stdint.h>
#include <time.h>

struct archive_file;

/* Creates an archive in memory. Every name in it starts with DIR/, unless dir is "". If libarchive cannot
 * be loaded, *e names the missing package. */
[[nodiscard]] int archive_file_new(const char *dir, struct archive_file **ret, struct error *e);
/* Adds a regular file with mode 0600. The data is copied. */
[[nodiscard]] int archive_file_add(struct archive_file *a, const char *name, const void *data, size_t size,
                                   time_t mtime, struct error *e);
/* Writes the archive atomically to `path`, as a new file with mode 0600. Returns -EEXIST if the file
 * exists. */
[[nodiscard]] int archive_file_write(struct archive_file *a, const char *path, size_t *ret_size,
                                     struct error *e);
void archive_file_free(struct archive_file *a);
DEFINE_CLEANUP(struct archive_file *, archive_file_free)

#endif
