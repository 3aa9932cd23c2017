#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/macros.h"
#include <fcntl.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define NAME ".triarch-reserve"

enum { RESERVE_MIN = 32 << 10, RESERVE_MAX = 8 << 20, PART = 256 << 10 };

static const char *const dirs[] = { TRIARCH_STATE_DIR, KUBE_DIR, "/var/lib/kubelet" };

static uint64_t free_bytes(const struct statvfs *fs) {
        return (uint64_t)fs->f_bavail * fs->f_frsize;
}

/* Leaves most of a nearly full disk to the change itself. */
static int allocate(const char *path) {
        CLEANUP(closep) int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        struct statvfs fs;
        uint64_t size;

        if (fd < 0 || fstatvfs(fd, &fs) < 0)
                return -errno;
        size = MIN(free_bytes(&fs) / 4, RESERVE_MAX);
        return -posix_fallocate(fd, 0, (off_t)MAX(size, RESERVE_MIN));
}

int disk_reserve_make(const char *root, struct error *e) {
        dev_t devices[ARRAY_SIZE(dirs)] = { 0 };
        char path[PATH_MAX];
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                bool covered = false;
                struct stat st;

                if (root_path(path, root, dirs[i]) < 0 || stat(path, &st) < 0)
                        continue;
                devices[i] = st.st_dev;
                for (size_t k = 0; k < i; k++)
                        covered |= devices[k] == st.st_dev;
                if (!covered &&
                    ((r = root_path_below(path, root, dirs[i], NAME)) < 0 || (r = allocate(path)) < 0))
                        return error_errno(e, r, dirs[i], "failed to reserve disk space for a rollback");
        }
        return 0;
}

void disk_reserve_draw(const char *root) {
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                struct statvfs fs;
                struct stat st;
                bool out_of_inodes;

                if (root_path_below(path, root, dirs[i], NAME) < 0 || lstat(path, &st) < 0 ||
                    statvfs(path, &fs) < 0)
                        continue;
                out_of_inodes = fs.f_files > 0 && fs.f_favail == 0;
                if (out_of_inodes ||
                    (free_bytes(&fs) < PART && (st.st_size <= PART || truncate(path, st.st_size - PART) < 0)))
                        (void)unlink(path);
        }
}

void disk_reserve_remove(const char *root) {
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                if (root_path_below(path, root, dirs[i], NAME) == 0 && access(path, F_OK) == 0)
                        (void)unlink(path);
}
