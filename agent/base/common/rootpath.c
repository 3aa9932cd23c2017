#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"

int root_load(const char *root, const char *path, size_t max, char **ret, size_t *ret_size) {
        char real[PATH_MAX];
        int r = root_path(real, root, path);

        return r < 0 ? r : file_read(real, max, ret, ret_size);
}

int root_store(const char *root, const char *path, mode_t mode, const char *text) {
        char real[PATH_MAX];
        int r = root_path(real, root, path);

        return r < 0 ? r : file_write_text(real, mode, text);
}

int root_mkdir(const char *root, const char *path, mode_t mode) {
        char real[PATH_MAX];
        int r = root_path(real, root, path);

        return r < 0 ? r : file_mkdir_p(real, mode);
}
