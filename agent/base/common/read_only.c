#include "agent/base/common/read_only.h"
#include "agent/base/common/rootpath.h"
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

/* Resolves the longest part of the path that exists. */
static bool find_existing(char *path, char out[PATH_MAX]) {
        while (!realpath(*path ? path : "/", out)) {
                char *slash = strrchr(path, '/');

                if (!slash)
                        return false;
                *slash = '\0';
        }
        return true;
}

/* Of the mounts that contain the path, the deepest and latest one counts. */
static bool is_read_only_for_systemd(const char *path) {
        FILE *mounts = setmntent("/proc/1/mounts", "re");
        char line[2 * PATH_MAX];
        bool read_only = false;
        size_t deepest = 0;
        struct mntent m;

        if (!mounts)
                return false;
        while (getmntent_r(mounts, &m, line, sizeof line)) {
                size_t n = strcmp(m.mnt_dir, "/") ? strlen(m.mnt_dir) : 0;

                if (n < deepest || strncmp(path, m.mnt_dir, n) != 0 || (path[n] && path[n] != '/'))
                        continue;
                deepest = n;
                read_only = !strncmp(m.mnt_opts, "ro", 2); /* the first option is "ro" or "rw" */
        }
        endmntent(mounts);
        return read_only;
}

bool path_is_read_only(const char *root, const char *path) {
        char full[PATH_MAX], existing[PATH_MAX];
        struct statvfs fs;

        if (root_path(full, root, path) < 0 || !find_existing(full, existing))
                return false;
        if (!is_offline_root(root) && getenv("INVOCATION_ID")) /* systemd sets it for each service */
                return is_read_only_for_systemd(existing);
        return statvfs(existing, &fs) == 0 && fs.f_flag & ST_RDONLY;
}

bool path_is_noexec(const char *root, const char *path) {
        char full[PATH_MAX], existing[PATH_MAX];
        struct statvfs fs;

        return root_path(full, root, path) == 0 && find_existing(full, existing) &&
               statvfs(existing, &fs) == 0 && fs.f_flag & ST_NOEXEC;
}
