/* Crash-safe file operations. A file is written under a temporary name in the same directory, synced and
 * renamed, and then the directory is synced. A reader sees the old file, the new file or no file, but
 * never a partial one.
 *
 * All functions return 0 or a negative errno. `path` is the real path, with the --root prefix already
 * applied. */
#ifndef AGENT_UTIL_FILE_H
#define AGENT_UTIL_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
        FILE_EXCL = 1, /* fail with -EEXIST if the file exists (checked atomically by the rename) */
};

/* Writes a file atomically. The mode applies from the first byte, regardless of the umask. A gid of
 * (gid_t)-1 leaves the group unchanged. */
[[nodiscard]] int file_write(const char *path, mode_t mode, gid_t gid, const void *data, size_t size,
                             unsigned flags);
/* Writes a string with file_write(), without a group or flags. */
[[nodiscard]] int file_write_text(const char *path, mode_t mode, const char *text);
/* Writes all bytes to a descriptor, continuing after a short or interrupted write. */
[[nodiscard]] int file_write_all(int fd, const char *data, size_t size);

/* A streaming form of file_write() for content that is too large for memory: call file_begin(), write to
 * `fd`, then call file_end(). file_part_done() discards a file that was not completed. A killed process
 * leaves the temporary file behind, and the next writer of the same path removes it. */
struct file_part { /* initialize with FILE_PART */
        int fd, dir;
        const char *name; /* points into the path, which is borrowed */
        char temp[256];
        unsigned flags;
};
#define FILE_PART { .fd = -1, .dir = -1 }
[[nodiscard]] int file_begin(struct file_part *p, const char *path, mode_t mode, unsigned flags);
[[nodiscard]] int file_end(struct file_part *p);
void file_part_done(struct file_part *p);

/* Describes the error r of a write. If the temporary name is occupied, the text includes that name. */
enum { FILE_WHY_SIZE = 4096 + 128 };
const char *file_strerror(int r, const char *path, char out[FILE_WHY_SIZE]);

/* Reads a whole file. *ret is malloc'ed and has a NUL after *ret_size bytes; the caller wipes it
 * (secret_wipe) and frees it. Returns -EFBIG above `max` bytes, and -EINVAL if the path is not a regular
 * file. ret_size may be NULL. */
[[nodiscard]] int file_read(const char *path, size_t max, char **ret, size_t *ret_size);
/* Reads like file_read(), and also returns the fstat(2) result of the file that was read, even if the path
 * now refers to another file. */
struct stat;
[[nodiscard]] int file_read_stat(const char *path, size_t max, char **ret, size_t *ret_size,
                                 struct stat *ret_stat);
/* Opens a file for reading in a directory where another user may write, and returns the descriptor.
 * Returns -EINVAL, without blocking, if the path is not a regular file. A symlink is followed only if root
 * or the current user owns it; otherwise the result is -ELOOP. */
[[nodiscard]] int file_open(const char *path);

/* Creates a symlink and syncs the directory. Returns -EEXIST if the path exists. */
[[nodiscard]] int file_symlink(const char *target, const char *path);
/* Creates a symlink, atomically replacing an existing one. */
[[nodiscard]] int file_symlink_replace(const char *target, const char *path);

/* Creates a directory like mkdir -p, and syncs what it creates. A new directory gets `mode` and new
 * parents get 0755; existing directories are not changed. */
[[nodiscard]] int file_mkdir_p(const char *path, mode_t mode);

/* Removes a file and syncs the directory. A missing file is not an error. */
[[nodiscard]] int file_remove(const char *path);

/* Overwrites memory in a way that the compiler cannot optimize away (OPENSSL_cleanse). Accepts NULL. */
void secret_wipe(void *p, size_t size);
/* Wipes and frees a buffer. Accepts NULL. */
void secret_free_bytes(void *p, size_t size);
/* Wipes and frees a NUL-terminated secret. */
void secret_free(char *s);
static inline void secret_freep(char **s) {
        secret_free(*s);
}

#endif
