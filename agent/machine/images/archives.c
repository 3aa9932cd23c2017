#include "agent/machine/images/archives.h"
#include "agent/base/util/file.h"
#include "agent/machine/runtime/image_store.h"
#include "agent/machine/runtime/images.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define LOCK_FILE TRIARCH_STATE_DIR "/images.lock"

/* By default, the kubelet evicts pods if less is free. etcd often shares the disk, and needs the room too. */
enum { FREE_PERCENT = 15 };

const struct store image_archives = { .dir = BUNDLE_STORE "/" STORE_IMAGES };
static const struct store bundles = { .dir = BUNDLE_STORE };

int image_archives_lock(int *ret_fd, struct error *e) {
        CLEANUP(closep) int fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                return error_errno(e, -errno, LOCK_FILE, "failed to lock");
        *ret_fd = TAKE_FD(fd);
        return 0;
}

int image_archives_create(struct error *e) {
        int r = store_create(&bundles, e);

        return r < 0 ? r : store_create(&image_archives, e);
}

bool image_archives_have(const char *digest) {
        char from[PATH_MAX], to[PATH_MAX];
        struct error unused;

        return store_has(&image_archives, digest) ||
               (store_has(&bundles, digest) && image_archives_create(&unused) == 0 &&
                link(store_path(&bundles, digest, from), store_path(&image_archives, digest, to)) == 0);
}

/* Also matches the name of an interrupted transfer. */
static bool is_listed(const struct image_list *l, const char *name) {
        for (size_t i = 0; l && i < l->n; i++) {
                const char *hex = strchr(l->v[i].archive, ':') + 1;

                if (!strncmp(name, hex, strlen(hex)))
                        return true;
        }
        return false;
}

void image_archives_prune(const struct image_list *keep) {
        CLEANUP(closedirp) DIR *d = opendir(image_archives.dir);
        const struct dirent *x;

        while (d && (x = readdir(d)))
                if (!is_listed(keep, x->d_name))
                        unlinkat(dirfd(d), x->d_name, 0);
        if (!keep && rmdir(image_archives.dir) == 0)
                rmdir(bundles.dir); /* if it is empty */
}

static int check_space(const char *dir, uint64_t bytes, struct error *e) {
        char need[24], have[24], reserved[24];
        uint64_t available, reserve;
        struct statvfs fs;

        if (!bytes || statvfs(dir, &fs) < 0)
                return 0;
        available = (uint64_t)fs.f_bavail * fs.f_frsize;
        reserve = (uint64_t)fs.f_blocks * fs.f_frsize / 100 * FREE_PERCENT;
        if (bytes + reserve <= available)
                return 0;
        return error_file(e, -ENOSPC, dir,
                          "not enough disk space: the images need about %s, and %s (%d%% of the disk) must "
                          "stay free for the kubelet and etcd, but only %s is free. Free up space",
                          images_size(bytes, need), images_size(reserve, reserved), FREE_PERCENT,
                          images_size(available, have));
}

int image_archives_check_space(const char *cri_socket, uint64_t archive_bytes, uint64_t runtime_bytes,
                               struct error *e) {
        const char *dir = access(bundles.dir, F_OK) == 0 ? bundles.dir : TRIARCH_STATE_DIR;
        struct image_store runtime;
        struct stat a, b;
        int r;

        image_store_find(cri_socket, &runtime);
        if (stat(dir, &a) < 0 || stat(runtime.directory, &b) < 0 || a.st_dev == b.st_dev)
                return check_space(dir, archive_bytes + runtime_bytes, e);
        return (r = check_space(dir, archive_bytes, e)) < 0
                       ? r
                       : check_space(runtime.directory, runtime_bytes, e);
}
