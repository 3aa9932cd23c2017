#include "agent/lifecycle/readdress/staged.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>

int staged_path(const char *path, char out[PATH_MAX]) {
        const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;

        return snprintf(out, PATH_MAX, "%.*s.%s.readdress", (int)(name - path), path, name) < PATH_MAX
                       ? 0
                       : -ENAMETOOLONG;
}

int staged_begin(struct staged_file *f, const char *path) {
        struct stat st;
        int r;

        if (stat(path, &st) < 0)
                return -errno;
        if ((r = staged_path(path, f->path)) < 0 || (r = file_begin(&f->part, f->path, 0600, 0)) < 0)
                return r;
        return fchown(f->part.fd, st.st_uid, st.st_gid) < 0 || fchmod(f->part.fd, st.st_mode & 0777) < 0
                       ? -errno
                       : 0;
}

void staged_file_done(struct staged_file *f) {
        file_part_done(&f->part);
}

int staged_write(const char *path, const void *data, size_t size) {
        CLEANUP(staged_file_done) struct staged_file f = { .part = FILE_PART };
        int r;

        if ((r = staged_begin(&f, path)) < 0 || (r = file_write_all(f.part.fd, data, size)) < 0)
                return r;
        return file_end(&f.part);
}

int staged_commit(const char *path) {
        CLEANUP(closep) int dir = -1;
        char staged[PATH_MAX];
        int r = staged_path(path, staged);

        if (r < 0)
                return r;
        if (rename(staged, path) < 0 && errno != ENOENT)
                return -errno;
        dir = open(dirname(staged), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return dir < 0 || fsync(dir) < 0 ? -errno : 0;
}

int staged_discard(const char *path) {
        char staged[PATH_MAX];
        int r = staged_path(path, staged);

        return r < 0 ? r : file_remove(staged);
}
