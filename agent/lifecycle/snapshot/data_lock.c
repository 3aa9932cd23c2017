#include "agent/lifecycle/snapshot/data_lock.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>
#include <fcntl.h>

/* Locks a directory that etcd itself does not lock, so that no lock file has to be written. etcd creates it
 * with mode 0700, whereas the data directory may be a mount point that every account can open and lock. */
int snapshot_data_lock(const char *root, const struct config *c, int how) {
        CLEANUP(closep) int fd = -1;
        char path[PATH_MAX];
        int r;

        if (c->etcd_external.endpoints.n > 0)
                return -ENOENT;
        if ((r = root_path_below(path, root, c->etcd_data_dir, "member")) < 0)
                return r;
        if ((fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 || flock(fd, how) < 0)
                return -errno;
        return TAKE_FD(fd);
}
