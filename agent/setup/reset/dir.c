/* The deletion of directory contents during reset. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/reset/steps.h"
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>

static const char *next_name(DIR *d) {
        const struct dirent *entry;

        while ((entry = readdir(d)))
                if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
                        return entry->d_name;
        return NULL;
}

/* Deletes a file or a tree. Returns -EBUSY if a mount point remains. rmdir(2) detects mount points, because
 * device numbers miss bind mounts, and differ within an overlay file system. */
static int remove_tree(struct reset *r, int parent, const char *name) {
        CLEANUP(closedirp) DIR *d = NULL;
        bool has_mount = false;
        int fd, k;

        if (unlinkat(parent, name, 0) == 0) {
                r->removed++;
                return 0;
        }
        if ((errno == EISDIR && unlinkat(parent, name, AT_REMOVEDIR) == 0) || errno == ENOENT)
                return 0;
        if (errno != ENOTEMPTY && errno != EEXIST)
                return -errno;
        if ((fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) < 0)
                return -errno;
        if (!(d = fdopendir(fd))) {
                close(fd);
                return -ENOMEM;
        }
        for (const char *child; (child = next_name(d));)
                if ((k = remove_tree(r, fd, child)) == -EBUSY)
                        has_mount = true;
                else if (k < 0)
                        return k;
        if (has_mount)
                return -EBUSY;
        return unlinkat(parent, name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

static bool matches(const char *name, const char *const *patterns) {
        for (; *patterns; patterns++)
                if (fnmatch(*patterns, name, 0) == 0)
                        return true;
        return false;
}

bool reset_is_link(const struct reset *r, const char *path) {
        char real[PATH_MAX], target;

        return root_path(real, r->root, path) == 0 && readlink(real, &target, 1) > 0;
}

/* With --root, an absolute link may lead to the data of the machine that runs the command. */
static bool is_inside_root(const struct reset *r, const char *resolved) {
        CLEANUP(freep) char *root = realpath(is_offline_root(r->root) ? r->root : "/", NULL);

        return root &&
               (!root[1] || (!strncmp(resolved, root, strlen(root)) && resolved[strlen(root)] == '/'));
}

bool reset_can_enter(struct reset *r, const char *dir) {
        char real[PATH_MAX], resolved[PATH_MAX];

        if (root_path(real, r->root, dir) < 0 || !realpath(real, resolved)) {
                if (reset_is_link(r, dir))
                        reset_warn(r,
                                   "%s is a link to a missing directory, so nothing was deleted there. Check "
                                   "whether its disk is mounted",
                                   dir);
                return false;
        }
        if (is_inside_root(r, resolved))
                return true;
        reset_warn(r, "kept the contents of %s, because it leads to %s, which is outside --root", dir,
                   resolved);
        return false;
}

static DIR *open_dir(const struct reset *r, const char *dir) {
        char real[PATH_MAX];

        errno = ENAMETOOLONG;
        return root_path(real, r->root, dir) < 0 ? NULL : opendir(real);
}

int reset_dir_clear(struct reset *r, const char *dir, const char *const *patterns, const char *const *except,
                    struct error *e) {
        CLEANUP(closedirp) DIR *d = NULL;
        char path[PATH_MAX];
        int k;

        if (!reset_can_enter(r, dir))
                return 0;
        if (!(d = open_dir(r, dir)))
                return errno == ENOTDIR ? 0 : error_errno(e, -errno, dir, "failed to remove");
        for (const char *name; (name = next_name(d));) {
                if ((k = root_path_below(path, "", dir, name)) < 0)
                        return error_errno(e, k, dir, "failed to remove");
                if (!strcmp(name, "lost+found") || (patterns && !matches(name, patterns)) ||
                    (except && matches(path, except)) || reset_keeps(r, path))
                        continue;
                if ((k = remove_tree(r, dirfd(d), name)) == -EBUSY)
                        reset_warn(r, "kept %s, because a file system is mounted at or below it", path);
                else if (k < 0)
                        return error_errno(e, k, path, "failed to remove");
        }
        /* The directory may be on another disk than the files that tell a repeated reset what to delete. */
        return fsync(dirfd(d)) < 0 && errno != EINVAL ? error_errno(e, -errno, dir, "failed to sync") : 0;
}

void reset_dir_print_kept(const struct reset *r, const char *dir, const char *reason) {
        CLEANUP(closedirp) DIR *d = open_dir(r, dir);
        char first[NAME_MAX + 1] = "", more[48] = "";
        unsigned n = 0;

        for (const char *name; d && (name = next_name(d));)
                if (strcmp(name, "lost+found") != 0 && n++ == 0)
                        snprintf(first, sizeof first, "%s", name);
        if (n > 1)
                snprintf(more, sizeof more, " and %u more in that directory", n - 1);
        if (n > 0)
                clean_line(stdout, "[reset] kept %s/%s%s: %s", dir, first, more, reason);
}
