#include "agent/base/common/text_file.h"
#include "agent/base/common/yaml.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <sys/stat.h>

int text_file_read(const char *path, char **ret, struct error *e) {
        int r = file_read(path, YAML_MAX_SIZE, ret, NULL);

        if (r < 0)
                *ret = NULL;
        return r < 0 && r != -ENOENT ? error_errno(e, r, path, "failed to read") : 0;
}

int text_file_replace(const char *path, mode_t mode, const char *text, struct error *e) {
        CLEANUP(file_part_done) struct file_part part = FILE_PART;
        CLEANUP(freep) char *real = realpath(path, NULL); /* preserve a symbolic link */
        struct stat st = { .st_mode = mode };
        int r;

        if (real && stat(real, &st) < 0)
                return error_errno(e, -errno, path, "failed to read");
        if ((r = file_begin(&part, real ? real : path, 0600, 0)) == 0 &&
            (dprintf(part.fd, "%s", text) < 0 || fchown(part.fd, st.st_uid, st.st_gid) < 0 ||
             fchmod(part.fd, st.st_mode & 07777) < 0))
                r = -errno;
        if (r == 0)
                r = file_end(&part);
        return r < 0 ? error_errno(e, r, path, "failed to write") : 0;
}
