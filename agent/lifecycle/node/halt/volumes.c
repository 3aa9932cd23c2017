#include "agent/lifecycle/node/halt/volumes.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/node/halt/order.h"
#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <sys/mount.h>

struct mounts {
        char **v;
        size_t n;
};

static void mounts_done(struct mounts *m) {
        for (size_t i = 0; i < m->n; i++)
                free(m->v[i]);
        free(m->v);
}

/* A block device is mounted once for the node, and from there into each pod. */
static bool is_staged_volume(const char *path) {
        return strstr(path, "/plugins/kubernetes.io/csi/") || strstr(path, "/plugins/kubernetes.io/iscsi/");
}

/* Reads the whole table first, because each unmount changes it. */
static void find_mounts(struct mounts *ret) {
        FILE *table = setmntent("/proc/self/mounts", "re");
        const struct mntent *m;

        if (!table)
                return;
        while ((m = getmntent(table))) {
                if (!halt_is_served_volume(m->mnt_dir) && !is_staged_volume(m->mnt_dir))
                        continue;
                if (!ARRAY_RESIZE(ret->v, ret->n + 1))
                        continue;
                ret->v[ret->n] = strdup(m->mnt_dir);
                if (ret->v[ret->n])
                        ret->n++;
        }
        endmntent(table);
}

/* An unmount does not flush a file system that another mount namespace still has. */
static void flush(const char *path) {
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd >= 0)
                (void)syncfs(fd);
}

void halt_release_volumes(void) {
        CLEANUP(mounts_done) struct mounts mounts = { 0 };

        find_mounts(&mounts);
        for (size_t i = mounts.n; i-- > 0;) {
                flush(mounts.v[i]);
                if (umount2(mounts.v[i], UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
                        progress_print("warning: failed to unmount %s: %s", mounts.v[i], strerror(errno));
        }
}
