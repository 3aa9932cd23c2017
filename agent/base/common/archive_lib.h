/* The loader for libarchive. The library is loaded only when the first archive is read or written, because
 * the agent is the same program and would otherwise pay for eleven libraries in memory and at every start.
 * Archives from elsewhere are untrusted input, and libarchive's readers have been fuzzed for a decade. */
#ifndef AGENT_BASE_ARCHIVE_LIB_H
#define AGENT_BASE_ARCHIVE_LIB_H

#include "agent/base/common/error.h"
#include <archive.h>
#include <archive_entry.h>

/* The functions that triarch uses, under their original names. */
#define ARCHIVE_FUNCTIONS(X)                                                                                 \
        X(archive_errno)                                                                                     \
        X(archive_error_string)                                                                              \
        X(archive_entry_new)                                                                                 \
        X(archive_entry_free)                                                                                \
        X(archive_entry_pathname)                                                                            \
        X(archive_entry_filetype)                                                                            \
        X(archive_entry_hardlink)                                                                            \
        X(archive_entry_size)                                                                                \
        X(archive_entry_perm)                                                                                \
        X(archive_entry_set_pathname)                                                                        \
        X(archive_entry_set_size)                                                                            \
        X(archive_entry_set_filetype)                                                                        \
        X(archive_entry_set_perm)                                                                            \
        X(archive_entry_set_mtime)                                                                           \
        X(archive_read_new)                                                                                  \
        X(archive_read_free)                                                                                 \
        X(archive_read_support_format_tar)                                                                   \
        X(archive_read_support_filter_gzip)                                                                  \
        X(archive_read_support_filter_zstd)                                                                  \
        X(archive_read_support_filter_xz)                                                                    \
        X(archive_read_support_filter_bzip2)                                                                 \
        X(archive_read_support_format_raw)                                                                   \
        X(archive_read_open)                                                                                 \
        X(archive_read_open_fd)                                                                              \
        X(archive_read_open_filename)                                                                        \
        X(archive_read_open_memory)                                                                          \
        X(archive_read_next_header)                                                                          \
        X(archive_read_data)                                                                                 \
        X(archive_write_new)                                                                                 \
        X(archive_write_free)                                                                                \
        X(archive_write_set_format_pax_restricted)                                                           \
        X(archive_write_set_bytes_in_last_block)                                                             \
        X(archive_write_add_filter_gzip)                                                                     \
        X(archive_write_add_filter_zstd)                                                                     \
        X(archive_write_open)                                                                                \
        X(archive_write_open_fd)                                                                             \
        X(archive_write_header)                                                                              \
        X(archive_write_data)                                                                                \
        X(archive_write_close)

struct archive_lib {
        void *handle;
#define ARCHIVE_MEMBER(name) typeof (&(name))(name);
        ARCHIVE_FUNCTIONS(ARCHIVE_MEMBER)
#undef ARCHIVE_MEMBER
};

/* Loads the library. On failure, *e names the missing package. */
[[nodiscard]] int archive_lib_load(struct archive_lib *l, struct error *e);
/* Unloads the library. Free all objects that it created first. */
void archive_lib_unload(struct archive_lib *l);

/* Writes the header of a regular file. Returns 0, -ENOMEM, or -EIO with the cause in `a`. */
int archive_lib_begin_file(const struct archive_lib *l, struct archive *a, const char *path, uint64_t size,
                           mode_t mode, time_t mtime);

#endif
