#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/stat.h>

enum { MAX_LINKS = 8 };

static int open_parent(const char *path, const char **ret_name) {
        const char *slash = strrchr(path, '/');
        char dir[PATH_MAX];
        int fd;

        *ret_name = slash ? slash + 1 : path;
        if (!slash)
                snprintf(dir, sizeof dir, ".");
        else if (slash == path)
                snprintf(dir, sizeof dir, "/");
        else if (snprintf(dir, sizeof dir, "%.*s", (int)(slash - path), path) >= (int)sizeof dir)
                return -ENAMETOOLONG;
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
}

/* Opens the directory of `path`, and sets the file's final and temporary names. The leading dot of the
 * temporary name keeps the kubelet from reading a half-written manifest as a pod. */
static int part_locate(struct file_part *p, const char *path) {
        int r = open_parent(path, &p->name);

        if (r < 0)
                return r;
        p->dir = r;
        if (!*p->name)
                return -EISDIR;
        if (snprintf(p->temp, sizeof p->temp, ".%s.triarch", p->name) >= (int)sizeof p->temp)
                return -ENAMETOOLONG;
        return 0;
}

static bool is_own_file(const struct stat *st) {
        return S_ISREG(st->st_mode) && st->st_uid == geteuid();
}

/* Claims the temporary file. The file is ours once we hold its lock, it still has its name, and no other
 * user has created it or written to it. A file left by a power failure or by another user is removed,
 * never reused. Ownership is checked before locking, because another user could hold the lock forever.
 * `made` means that this process has just created the file; a network share may still report another
 * owner. Returns 1 if the caller must try again. */
static int claim_temp(const struct file_part *p, int fd, bool made) {
        struct stat ours, named;

        if (fstat(fd, &ours) < 0 ||
            ((made || is_own_file(&ours)) && (flock(fd, LOCK_EX) < 0 || fstat(fd, &ours) < 0)))
                return -errno;
        if (fstatat(p->dir, p->temp, &named, AT_SYMLINK_NOFOLLOW) < 0)
                return errno == ENOENT ? 1 : -errno;
        if (ours.st_dev != named.st_dev || ours.st_ino != named.st_ino)
                return 1;
        if (ours.st_size == 0 && ours.st_nlink == 1 && (made || is_own_file(&ours)))
                return 0;
        return unlinkat(p->dir, p->temp, 0) < 0 ? -errno : 1;
}

/* Opens the temporary file, and returns the descriptor or -EAGAIN to try again. O_EXCL is tried first,
 * because in a world-writable directory the kernel refuses to open another user's file with O_CREAT. An
 * entry that cannot be opened as a file (a symlink, a pipe, an empty directory) does not belong to one of
 * our writers and is removed. */
static int open_temp_once(const struct file_part *p, mode_t mode, bool *ret_made) {
        int flags = O_WRONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK, error;
        int fd = openat(p->dir, p->temp, flags | O_CREAT | O_EXCL, mode & 0600);

        *ret_made = fd >= 0;
        if (fd < 0 && errno == EEXIST)
                fd = openat(p->dir, p->temp, flags);
        if (fd >= 0 || errno == ENOENT)
                return fd >= 0 ? fd : -EAGAIN;
        error = errno;
        if (error != ELOOP && error != ENXIO && error != EACCES && error != EISDIR)
                return -error;
        if (faccessat(p->dir, p->temp, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
                return -EACCES; /* the directory itself denies access */
        return unlinkat(p->dir, p->temp, error == EISDIR ? AT_REMOVEDIR : 0) < 0 ? -errno : -EAGAIN;
}

/* Opens and locks the temporary file. The lock serializes concurrent writers of the same file. */
static int open_temp(const struct file_part *p, mode_t mode) {
        bool made;
        int r;

        do {
                CLEANUP(closep) int fd = open_temp_once(p, mode, &made);

                if (fd == -EAGAIN) {
                        r = 1;
                        continue;
                }
                if (fd < 0)
                        return fd;
                r = claim_temp(p, fd, made);
                if (r == 0)
                        return TAKE_FD(fd);
        } while (r > 0);
        return r;
}

int file_write_all(int fd, const char *data, size_t size) {
        while (size > 0) {
                ssize_t n = write(fd, data, size);

                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0)
                        return -errno;
                data += n;
                size -= (size_t)n;
        }
        return 0;
}

/* Writes the data, then sets the group and the mode in that order: the final mode may grant a permission
 * that the old group must not have. */
static int fill_temp(int fd, mode_t mode, gid_t gid, const void *data, size_t size) {
        int r = file_write_all(fd, data, size);

        if (r < 0)
                return r;
        if (gid != (gid_t)-1 && fchown(fd, (uid_t)-1, gid) < 0)
                return -errno;
        return fchmod(fd, mode) < 0 ? -errno : 0;
}

/* Renames the temporary file atomically, or returns -EEXIST if the name exists. link(2) is the fallback
 * for file systems without RENAME_NOREPLACE. If the process is killed between link and unlink, the
 * temporary name remains as a second hard link to the finished file. */
static int publish_new(const struct file_part *p) {
        if (renameat2(p->dir, p->temp, p->dir, p->name, RENAME_NOREPLACE) == 0)
                return 0;
        if (errno != EINVAL && errno != ENOSYS)
                return -errno;
        if (linkat(p->dir, p->temp, p->dir, p->name, 0) < 0 || unlinkat(p->dir, p->temp, 0) < 0)
                return -errno;
        return 0;
}

static int publish_temp(const struct file_part *p) {
        int r;

        if (p->flags & FILE_EXCL) {
                if ((r = publish_new(p)) < 0)
                        return r;
        } else if (renameat(p->dir, p->temp, p->dir, p->name) < 0)
                return -errno;
        return fsync(p->dir) < 0 ? -errno : 0;
}

int file_begin(struct file_part *p, const char *path, mode_t mode, unsigned flags) {
        int r = part_locate(p, path);

        if (r < 0)
                return r;
        p->flags = flags;
        if ((flags & FILE_EXCL) && faccessat(p->dir, p->name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
                return -EEXIST;
        r = open_temp(p, mode);
        if (r >= 0)
                p->fd = r;
        return r < 0 ? r : 0;
}

int file_end(struct file_part *p) {
        int r = fsync(p->fd) < 0 ? -errno : publish_temp(p);

        if (r == 0)
                *p->temp = '\0';
        return r;
}

void file_part_done(struct file_part *p) {
        if (p->fd >= 0 && *p->temp)
                unlinkat(p->dir, p->temp, 0); /* while we still hold its lock */
        closep(&p->fd);
        closep(&p->dir);
        *p = (struct file_part)FILE_PART;
}

int file_write(const char *path, mode_t mode, gid_t gid, const void *data, size_t size, unsigned flags) {
        CLEANUP(file_part_done) struct file_part p = FILE_PART;
        int r = file_begin(&p, path, mode, flags);

        if (r == 0)
                r = fill_temp(p.fd, mode, gid, data, size);
        return r < 0 ? r : file_end(&p);
}

int file_write_text(const char *path, mode_t mode, const char *text) {
        return file_write(path, mode, (gid_t)-1, text, strlen(text), 0);
}

const char *file_strerror(int r, const char *path, char out[FILE_WHY_SIZE]) {
        CLEANUP(file_part_done) struct file_part p = FILE_PART;

        if ((r != -ENOTEMPTY && r != -EPERM) || part_locate(&p, path) < 0 ||
            faccessat(p.dir, p.temp, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
                return strerror(-r);
        snprintf(out, FILE_WHY_SIZE, "failed to remove %.*s%s, which blocks the temporary file: %s",
                 (int)(p.name - path), path, p.temp, strerror(-r));
        return out;
}

/* Reads to the end of the file and checks the size again, because the file may grow after fstat(2). */
static int read_all(int fd, size_t max, char *buf, size_t *ret_size) {
        size_t n = 0;

        for (;;) {
                ssize_t k = read(fd, buf + n, max + 1 - n);

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return -errno;
                if (k == 0)
                        break;
                n += (size_t)k;
                if (n > max)
                        return -EFBIG;
        }
        buf[n] = '\0';
        if (ret_size)
                *ret_size = n;
        return 0;
}

int file_read(const char *path, size_t max, char **ret, size_t *ret_size) {
        struct stat unused;

        return file_read_stat(path, max, ret, ret_size, &unused);
}

int file_read_stat(const char *path, size_t max, char **ret, size_t *ret_size, struct stat *ret_stat) {
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        size_t limit;
        char *buf;
        int r;

        if (fd < 0 || fstat(fd, ret_stat) < 0)
                return -errno;
        if (!S_ISREG(ret_stat->st_mode))
                return -EINVAL;
        if ((uintmax_t)ret_stat->st_size > max)
                return -EFBIG;
        /* Some files (in /proc) report a size of 0 but have content, so they get the full limit. */
        limit = ret_stat->st_size > 0 ? (size_t)ret_stat->st_size : max;
        buf = malloc(limit + 2);
        if (!buf)
                return -ENOMEM;
        r = read_all(fd, limit, buf, ret_size);
        if (r < 0) {
                secret_free_bytes(buf, limit + 2);
                return r;
        }
        *ret = buf;
        return 0;
}

/* Reopens an O_PATH descriptor for reading. */
static int reopen(int fd) {
        char path[64];
        int again;

        snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        again = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        return again < 0 ? -errno : again;
}

/* Replaces `path` with the target of the symlink. */
static int follow(int link, char path[PATH_MAX]) {
        char target[PATH_MAX], *slash = strrchr(path, '/');
        ssize_t n = readlinkat(link, "", target, sizeof target - 1);
        size_t dir;

        if (n < 0)
                return -errno;
        target[n] = '\0';
        dir = slash && *target != '/' ? (size_t)(slash + 1 - path) : 0;
        return snprintf(path + dir, PATH_MAX - dir, "%s", target) >= (int)(PATH_MAX - dir) ? -ENAMETOOLONG
                                                                                           : 0;
}

int file_open(const char *path) {
        char at[PATH_MAX];
        int r = snprintf(at, sizeof at, "%s", path) >= (int)sizeof at ? -ENAMETOOLONG : 0;

        for (unsigned links = 0; r == 0 && links < MAX_LINKS; links++) {
                CLEANUP(closep) int fd = open(at, O_PATH | O_NOFOLLOW | O_CLOEXEC);
                struct stat st;

                if (fd < 0 || fstat(fd, &st) < 0)
                        return -errno;
                if (S_ISREG(st.st_mode))
                        return reopen(fd);
                if (!S_ISLNK(st.st_mode))
                        return -EINVAL;
                if (st.st_uid != 0 && st.st_uid != geteuid())
                        return -ELOOP;
                r = follow(fd, at);
        }
        return r < 0 ? r : -ELOOP;
}

static int sync_parent(const char *path) {
        const char *name;
        CLEANUP(closep) int fd = open_parent(path, &name);

        if (fd < 0)
                return fd;
        return fsync(fd) < 0 ? -errno : 0;
}

int file_symlink(const char *target, const char *path) {
        return symlink(target, path) < 0 ? -errno : sync_parent(path);
}

int file_symlink_replace(const char *target, const char *path) {
        char next[PATH_MAX];

        if (snprintf(next, sizeof next, "%s.new", path) >= (int)sizeof next)
                return -ENAMETOOLONG;
        if ((unlink(next) < 0 && errno != ENOENT) || symlink(target, next) < 0 || rename(next, path) < 0)
                return -errno;
        return sync_parent(path);
}

/* Creates one directory. chmod(2) is needed because mkdir(2) applies the umask. */
static int mkdir_one(const char *path, mode_t mode) {
        if (mkdir(path, mode) < 0)
                return errno == EEXIST ? 0 : -errno;
        if (chmod(path, mode) < 0)
                return -errno;
        return sync_parent(path);
}

int file_mkdir_p(const char *path, mode_t mode) {
        char buf[PATH_MAX];
        struct stat st;
        size_t n;
        int r;

        n = (size_t)snprintf(buf, sizeof buf, "%s", path);
        if (n >= sizeof buf)
                return -ENAMETOOLONG;
        while (n > 1 && buf[n - 1] == '/')
                buf[--n] = '\0';
        for (char *s = buf + 1; n > 0 && (s = strchr(s, '/')); s++) {
                *s = '\0';
                r = mkdir_one(buf, 0755);
                *s = '/';
                if (r < 0)
                        return r;
        }
        r = mkdir_one(buf, mode);
        if (r < 0)
                return r;
        if (stat(buf, &st) < 0)
                return -errno;
        return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

int file_remove(const char *path) {
        const char *name;
        CLEANUP(closep) int dir = open_parent(path, &name);

        if (dir == -ENOENT)
                return 0;
        if (dir < 0)
                return dir;
        if (unlinkat(dir, name, 0) < 0)
                return errno == ENOENT ? 0 : -errno;
        return fsync(dir) < 0 ? -errno : 0;
}
