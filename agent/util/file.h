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
        PKI_FILE_EXCL = 1, /* -EEXIST when the file is there (checked atomically by the rename) */
};

/* The mode is in force from the first byte, whatever the umask. gid (gid_t)-1: leave the group. */
int pki_file_write(const char *path, mode_t mode, gid_t gid, const void *data, size_t size, unsigned flags);

/* The same for what is too large for memory: begin, write to `fd`, end. What has not been ended leaves
 * nothing, also where it is only given up; of a killed run the temporary file stays, which the next one of
 * the same name removes. */
struct pki_file_part { /* starts as PKI_FILE_PART */
        int fd, dir;
        const char *name; /* within the path, which is borrowed */
        char temp[256];
        unsigned flags;
};
#define PKI_FILE_PART                                                                                        \
        { .fd = -1, .dir = -1 }
int pki_file_begin(struct pki_file_part *p, const char *path, mode_t mode, unsigned flags);
int pki_file_end(struct pki_file_part *p);
void pki_file_part_done(struct pki_file_part *p);

/* Why it returned r, in words; where the name that the file has while it is written is taken, that name. */
enum { PKI_FILE_WHY_SIZE = 4096 + 128 };
const char *pki_file_why(int r, const char *path, char out[PKI_FILE_WHY_SIZE]);

/* *ret is malloc'ed, NUL-terminated beyond *ret_size; the caller wipes (pki_wipe) and frees it.
 * -EFBIG above max bytes; -EINVAL when it is no regular file. */
int pki_file_read(const char *path, size_t max, char **ret, size_t *ret_size);
/* The same with what fstat(2) says of the very file that was read, whatever the path names by now. */
struct stat;
int pki_file_read_stat(const char *path, size_t max, char **ret, size_t *ret_size, struct stat *ret_stat);
/* For reading where another user may have written: a regular file, or -EINVAL without waiting for anybody; a
 * link is followed only where root or this user has made it, else -ELOOP. The descriptor. */
int pki_file_open(const char *path);

/* symlink(2), synced; -EEXIST. */
int pki_symlink(const char *target, const char *path);
/* The same in the place of one that is there, at once. */
int pki_symlink_again(const char *target, const char *path);

/* mkdir -p; only the directories made here get `mode` (parents 0755). Syncs what it made. */
int pki_mkdir_p(const char *path, mode_t mode);

/* Remove and sync the directory; a missing file is no error. */
int pki_file_remove(const char *path);

/* Overwrite memory so that the compiler cannot leave it out (OPENSSL_cleanse). NULL is fine. */
void pki_wipe(void *p, size_t size);
/* Wipe and free a NUL-terminated secret. */
void pki_wipe_free(char *s);
static inline void pki_wipe_freep(char **s) {
        pki_wipe_free(*s);
}

#endif
