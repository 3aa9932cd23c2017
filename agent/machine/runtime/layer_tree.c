#include "agent/machine/runtime/layer_tree.h"
#include "agent/base/util/macros.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>

enum { BLOCK = 1 << 16, OPEN_FLAGS = O_RDONLY | O_NOFOLLOW | O_CLOEXEC };

#define XATTR_OPAQUE       "trusted.overlay.opaque"
#define XATTR_CAPABILITIES "security.capability"

typedef int (*visit_fn)(void *userdata, int dir, const char *name, const struct stat *st);

/* Reads all names first, because `visit` may move entries. */
static int each_entry(int dir, visit_fn visit, void *userdata) {
        struct dirent **entries = NULL;
        int n = scandirat(dir, ".", &entries, NULL, NULL), r = n < 0 ? -errno : 0;

        for (int i = 0; i < n; i++) {
                const char *name = entries[i]->d_name;
                struct stat st;

                if (r == 0 && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
                        r = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0
                                    ? -errno
                                    : visit(userdata, dir, name, &st);
                free(entries[i]);
        }
        free(entries);
        return r;
}

static int measure_entry(void *userdata, int dir, const char *name, const struct stat *st) {
        struct layer_usage *usage = userdata;
        CLEANUP(closep) int fd = -1;

        usage->entries++;
        usage->bytes += S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
        if (!S_ISDIR(st->st_mode))
                return 0;
        fd = openat(dir, name, OPEN_FLAGS | O_DIRECTORY);
        return fd < 0 ? -errno : each_entry(fd, measure_entry, usage);
}

int layer_tree_measure(const char *dir, struct layer_usage *ret) {
        CLEANUP(closep) int fd = open(dir, OPEN_FLAGS | O_DIRECTORY);

        *ret = (struct layer_usage){ 0 };
        return fd < 0 ? -errno : each_entry(fd, measure_entry, ret);
}

static bool lost_xattr(int fresh, int old, const char *name) {
        return fgetxattr(fresh, name, NULL, 0) > 0 && fgetxattr(old, name, NULL, 0) <= 0;
}

static bool same_content(int fresh, int old, const char *name) {
        CLEANUP(closep) int a = openat(fresh, name, OPEN_FLAGS), b = openat(old, name, OPEN_FLAGS);
        CLEANUP(freep) char *blocks = calloc(2, BLOCK);
        ssize_t n;

        if (a < 0 || b < 0 || !blocks || lost_xattr(a, b, XATTR_CAPABILITIES))
                return false;
        while ((n = read(a, blocks, BLOCK)) > 0)
                if (read(b, blocks + BLOCK, (size_t)n) != n || memcmp(blocks, blocks + BLOCK, (size_t)n) != 0)
                        return false;
        return n == 0;
}

static bool same_target(int fresh, int old, const char *name) {
        CLEANUP(freep) char *targets = calloc(2, PATH_MAX);

        return targets && readlinkat(fresh, name, targets, PATH_MAX - 1) > 0 &&
               readlinkat(old, name, targets + PATH_MAX, PATH_MAX - 1) > 0 &&
               !strcmp(targets, targets + PATH_MAX);
}

static bool same_access(const struct stat *a, const struct stat *b) {
        return a->st_mode == b->st_mode && a->st_uid == b->st_uid && a->st_gid == b->st_gid;
}

struct restore {
        int dir; /* the directory that is being repaired */
        unsigned *count;
};

static int restore_entry(void *userdata, int fresh, const char *name, const struct stat *want);

static int restore_directory(const struct restore *x, int fresh, const char *name, const struct stat *want,
                             const struct stat *have) {
        CLEANUP(closep) int from = -1, to = -1;

        if ((from = openat(fresh, name, OPEN_FLAGS)) < 0 || (to = openat(x->dir, name, OPEN_FLAGS)) < 0)
                return -errno;
        if (!same_access(want, have)) {
                ++*x->count;
                if (fchown(to, want->st_uid, want->st_gid) < 0 || fchmod(to, want->st_mode & 07777) < 0)
                        return -errno;
        }
        if (lost_xattr(from, to, XATTR_OPAQUE)) {
                ++*x->count;
                if (fsetxattr(to, XATTR_OPAQUE, "y", 1, 0) < 0)
                        return -errno;
        }
        return each_entry(from, restore_entry, &(struct restore){ to, x->count });
}

static int restore_entry(void *userdata, int fresh, const char *name, const struct stat *want) {
        const struct restore *x = userdata;
        struct stat have;
        bool exists = fstatat(x->dir, name, &have, AT_SYMLINK_NOFOLLOW) == 0;

        if (exists && S_ISDIR(want->st_mode) && S_ISDIR(have.st_mode))
                return restore_directory(x, fresh, name, want, &have);
        if (exists && same_access(want, &have) && want->st_size == have.st_size &&
            want->st_rdev == have.st_rdev && (!S_ISREG(want->st_mode) || same_content(fresh, x->dir, name)) &&
            (!S_ISLNK(want->st_mode) || same_target(fresh, x->dir, name)))
                return 0;
        ++*x->count;
        /* Only an exchange can replace a directory with a file, or a file with a directory. */
        return renameat2(fresh, name, x->dir, name,
                         exists && S_ISDIR(want->st_mode) != S_ISDIR(have.st_mode) ? RENAME_EXCHANGE : 0) < 0
                       ? -errno
                       : 0;
}

int layer_tree_restore(const char *fresh, const char *dir, unsigned *count) {
        CLEANUP(closep) int from = -1, to = -1;

        if ((from = open(fresh, OPEN_FLAGS | O_DIRECTORY)) < 0 ||
            (to = open(dir, OPEN_FLAGS | O_DIRECTORY)) < 0)
                return -errno;
        return each_entry(from, restore_entry, &(struct restore){ to, count });
}
