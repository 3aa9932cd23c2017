/* Helpers for paths in the directory tree that --root names. */
#ifndef AGENT_BASE_ROOTPATH_H
#define AGENT_BASE_ROOTPATH_H

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/types.h>
#include <unistd.h>

/* Tells whether this is a run with --root. Such a run works on the files of a machine that is not running, so
 * it must not use the services or the kernel of this one. Any other run has the root "". */
static inline bool is_offline_root(const char *root) {
        return *root != '\0';
}

/* Sets out to root + path. Returns 0 or -ENAMETOOLONG. */
static inline int root_path(char out[PATH_MAX], const char *root, const char *path) {
        int n = snprintf(out, PATH_MAX, "%s%s", root, path);

        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

/* Sets out to root + dir + "/" + file. Returns 0 or -ENAMETOOLONG. */
static inline int root_path_below(char out[PATH_MAX], const char *root, const char *dir, const char *file) {
        int n = snprintf(out, PATH_MAX, "%s%s/%s", root, dir, file);

        return n < 0 || n >= PATH_MAX ? -ENAMETOOLONG : 0;
}

/* Tells whether the path exists. */
static inline bool root_has(const char *root, const char *path) {
        char real[PATH_MAX];

        return root_path(real, root, path) == 0 && access(real, F_OK) == 0;
}

static inline bool root_has_below(const char *root, const char *dir, const char *file) {
        char real[PATH_MAX];

        return root_path_below(real, root, dir, file) == 0 && access(real, F_OK) == 0;
}

/* Call file_read(), file_write_text() and file_mkdir_p() on root + path. Unlike root_read(), they let the
 * kernel resolve symbolic links. */
int root_load(const char *root, const char *path, size_t max, char **ret, size_t *ret_size);
int root_store(const char *root, const char *path, mode_t mode, const char *text);
int root_mkdir(const char *root, const char *path, mode_t mode);

#endif
