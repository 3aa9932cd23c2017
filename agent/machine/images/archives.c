#include "agent/machine/images/archives.h"
#include "agent/base/common/jread.h"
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
const struct store image_blobs = { .dir = BUNDLE_STORE "/" STORE_BLOBS };
static const struct store bundles = { .dir = BUNDLE_STORE };

int image_archives_lock(int *ret_fd, struct error *e) {
        CLEANUP(closep) int fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                return error_errno(e, -errno, LOCK_FILE, "failed to lock");
        *ret_fd = TAKE_FD(fd);
        return 0;
}

int image_archives_create(struct error *e) {
        int r;

        if ((r = store_create(&bundles, e)) < 0 || (r = store_create(&image_archives, e)) < 0)
                return r;
        return store_create(&image_blobs, e);
}

bool image_archives_have(const char *digest) {
        char from[PATH_MAX], to[PATH_MAX];
        struct error unused;

        return store_has(&image_archives, digest) ||
               (store_has(&bundles, digest) && image_archives_create(&unused) == 0 &&
                link(store_path(&bundles, digest, from), store_path(&image_archives, digest, to)) == 0);
}

bool image_archives_lack(const struct image_list *l, size_t i) {
        const struct listed_image *x = &l->v[i];
        char path[PATH_MAX];

        if (strcmp(l->arch, oci_arch()) != 0) /* such a master keeps no archives */
                return false;
        if (access(image_archives_toc_path(x->archive, path), F_OK) == 0)
                return false;
        return !store_has(&image_archives, x->archive) && !store_has(&bundles, x->archive) &&
               !(*x->bundled && store_has(&bundles, x->bundled));
}

const char *image_archives_toc_path(const char *archive, char out[PATH_MAX]) {
        char name[OCI_DIGEST + sizeof TOC_SUFFIX];

        snprintf(name, sizeof name, "%s" TOC_SUFFIX, archive);
        return store_path(&image_archives, name, out);
}

int image_archives_put_toc(const char *archive, const struct toc *t, struct error *e) {
        char path[PATH_MAX];
        int r;

        if ((r = file_write_text(store_path(&image_blobs, t->digest, path), 0644, t->text)) < 0 ||
            (r = file_write_text(image_archives_toc_path(archive, path), 0644, t->text)) < 0)
                return error_errno(e, r, path, "failed to write");
        return 0;
}

static int mark(json_t *used, const char *digest) {
        return json_object_set_new(used, digest, json_true()) < 0 ? -ENOMEM : 0;
}

/* Adds the digests of an archive's files to the set `used`. */
static int mark_archive(json_t *used, const char *archive) {
        CLEANUP(toc_done) struct toc t = { 0 };
        char path[PATH_MAX];
        int r;

        if (json_object_get(used, archive))
                return 0;
        if ((r = mark(used, archive)) < 0 ||
            (r = toc_read(AT_FDCWD, image_archives_toc_path(archive, path), &t)) < 0)
                return r == -ENOENT ? 0 : r;
        r = mark(used, t.digest);
        for (size_t i = 0; r == 0 && i < t.n_blobs; i++)
                r = mark(used, t.blobs[i].digest);
        return r;
}

/* Ignores suffixes, such as that of an interrupted transfer. */
static void sweep(const struct store *s, const json_t *used) {
        CLEANUP(closedirp) DIR *d = opendir(s->dir);
        const struct dirent *x;
        char digest[OCI_DIGEST];

        if (!d)
                return;
        while ((x = readdir(d))) {
                snprintf(digest, sizeof digest, "sha256:%.64s", x->d_name);
                if (!json_object_get(used, digest))
                        unlinkat(dirfd(d), x->d_name, 0);
        }
}

void image_archives_prune(const struct image_list *keep) {
        CLEANUP(jread_decref) json_t *used = json_object();

        for (size_t i = 0; keep && i < keep->n; i++)
                if (mark_archive(used, keep->v[i].archive) < 0)
                        return; /* any blob may be in use */
        sweep(&image_archives, used);
        sweep(&image_blobs, used);
        rmdir(image_blobs.dir);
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

        if (!archive_bytes && !runtime_bytes)
                return 0;
        image_store_find(cri_socket, &runtime);
        if (stat(dir, &a) < 0 || stat(runtime.directory, &b) < 0 || a.st_dev == b.st_dev)
                return check_space(dir, archive_bytes + runtime_bytes, e);
        return (r = check_space(dir, archive_bytes, e)) < 0
                       ? r
                       : check_space(runtime.directory, runtime_bytes, e);
}
