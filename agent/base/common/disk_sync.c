#include "agent/base/common/disk_sync.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

static int sync_failed(const char *path, struct error *e) {
        int r = -errno;

        error_set(e, EXIT_FAILED, "failed to sync %.700s to disk: %s. Check the disk and its free space",
                  path, strerror(-r));
        return r;
}

int disk_sync(const char *dir, struct error *e) {
        CLEANUP(closep) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd >= 0)
                return syncfs(fd) < 0 ? sync_failed(dir, e) : 0;
        sync();
        return 0;
}

/* Shortens `path` while it ascends. Read-only file systems do not support fsync(2). */
static int sync_upwards(char *path, struct error *e) {
        for (char *slash; (slash = strrchr(path, '/')); *slash = '\0') {
                CLEANUP(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

                if (fd < 0 ? errno != ENOENT && errno != EACCES
                           : fsync(fd) < 0 && errno != EINVAL && errno != EROFS)
                        return sync_failed(path, e);
        }
        return 0;
}

int disk_sync_path(const char *path, struct error *e) {
        char at[PATH_MAX];
        int r;

        if (realpath(path, at) && strcmp(at, path) != 0 && (r = sync_upwards(at, e)) < 0)
                return r;
        snprintf(at, sizeof at, "%s", path);
        return sync_upwards(at, e);
}

int disk_sync_node(const char *root, struct error *e) {
        static const char *const dirs[] = { "/etc",     "/opt/cni",         "/usr/lib/cni",
                                            "/var/lib", "/var/lib/kubelet", "/var/lib/containerd" };
        dev_t synced = 0;
        int r = 0;

        for (size_t i = 0; !is_offline_root(root) && r == 0 && i < ARRAY_SIZE(dirs); i++) {
                struct stat st;

                if (stat(dirs[i], &st) == 0 && st.st_dev != synced) {
                        synced = st.st_dev;
                        r = disk_sync(dirs[i], e);
                }
        }
        return r;
}
