/* Files that survive a power cut: written to a temporary name in the same directory, fsync'ed,
 * renamed, directory fsync'ed. A reader sees the old file, the new one, or none; never a part.
 *
 * All calls: 0 or negative errno. `path` is the real path (the --root prefix already applied). */
#ifndef AGENT_UTIL_FILE_H
#define AGENT_UTIL_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
        FILE_EXCL = 1, /* -EEXIST when the file is there (checked atomically by the rename) */
};

/* The mode is in force from the first byte, whatever the umask. gid (gid_t)-1: leave the group. */
int file_write(const char *path, mode_t mode, gid_t gid, const void *data, size_t size, unsigned flags);

/* The same for what is too large for memory: begin, write to `fd`, end. What has not been ended leaves
 * nothing, also where it is only given up; of a killed run the temporary file stays, which the next one of
 * the same name removes. */
struct file_part { /* starts as FILE_PART */
        int fd, dir;
        const char *name; /* within the path, which is borrowed */
        char temp[256];
        unsigned flags;
};
#define FILE_PART                                                                                            \
        { .fd = -1, .dir = -1 }
int file_begin(struct file_part *p, const char *path, mode_t mode, unsigned flags);
int file_end(struct file_part *p);
void file_part_done(struct file_part *p);

/* Why it returned r, in words; where the name that the file has while it is written is taken, that name. */
enum { FILE_WHY_SIZE = 4096 + 128 };
const char *file_why(int r, const char *path, char out[FILE_WHY_SIZE]);

/* *ret is malloc'ed, NUL-terminated beyond *ret_size; the caller wipes (secret_wipe) and frees it.
 * -EFBIG above max bytes; -EINVAL when it is no regular file. */
int file_read(const char *path, size_t max, char **ret, size_t *ret_size);
/* The same with what fstat(2) says of the very file that was read, whatever the path names by now. */
struct stat;
int file_read_stat(const char *path, size_t max, char **ret, size_t *ret_size, struct stat *ret_stat);
/* For reading where another user may have written: a regular file, or -EINVAL without waiting for anybody; a
 * link is followed only where root or this user has made it, else -ELOOP. The descriptor. */
int file_open(const char *path);

/* symlink(2), synced; -EEXIST. */
int file_symlink(const char *target, const char *path);
/* The same in the place of one that is there, at once. */
int file_symlink_replace(const char *target, const char *path);

/* mkdir -p; only the directories made here get `mode` (parents 0755). Syncs what it made. */
int file_mkdir_p(const char *path, mode_t mode);

/* Remove and sync the directory; a missing file is no error. */
int file_remove(const char *path);

/* Overwrite memory so that the compiler cannot leave it out (OPENSSL_cleanse). NULL is fine. */
void secret_wipe(void *p, size_t size);
/* Wipe and free a NUL-terminated secret. */
void secret_free(char *s);
static inline void secret_freep(char **s) {
        secret_free(*s);
}

#endif
