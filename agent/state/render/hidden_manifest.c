#include "agent/state/render/hidden_manifest.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/state/render/static_pod.h"
#include <fcntl.h>

#define SHOWN_FORMAT KUBE_MANIFESTS_DIR "/%s.yaml"

bool hidden_manifest_find(const char *root, const char *pod, char out[PATH_MAX]) {
        char shown[PATH_MAX];

        snprintf(shown, sizeof shown, SHOWN_FORMAT, pod);
        snprintf(out, PATH_MAX, STATIC_POD_HIDDEN_FORMAT, pod);
        return root_has(root, out) && !root_has(root, shown);
}

int hidden_manifest_hide(const char *pod, struct error *e) {
        char hidden[PATH_MAX], shown[PATH_MAX];

        snprintf(shown, sizeof shown, SHOWN_FORMAT, pod);
        snprintf(hidden, sizeof hidden, STATIC_POD_HIDDEN_FORMAT, pod);
        return rename(shown, hidden) < 0 && errno != ENOENT
                       ? error_errno(e, -errno, shown, "failed to rename")
                       : 0;
}

/* A journal may be on another file system, and must not record the end of a step before this is on disk. */
static int restore(const char *root, const char *hidden, const char *shown) {
        char from[PATH_MAX], to[PATH_MAX], dir[PATH_MAX];
        CLEANUP(closep) int fd = -1;

        if (root_path(from, root, hidden) < 0 || root_path(to, root, shown) < 0 ||
            root_path(dir, root, KUBE_MANIFESTS_DIR) < 0)
                return -ENAMETOOLONG;
        if (access(to, F_OK) == 0)
                return file_remove(from);
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return fd < 0 || rename(from, to) < 0 || fsync(fd) < 0 ? -errno : 0;
}

int hidden_manifest_restore(const char *root, const char *pod, struct error *e) {
        char hidden[PATH_MAX], shown[PATH_MAX];
        int r;

        snprintf(shown, sizeof shown, SHOWN_FORMAT, pod);
        snprintf(hidden, sizeof hidden, STATIC_POD_HIDDEN_FORMAT, pod);
        r = root_has(root, hidden) ? restore(root, hidden, shown) : 0;
        return r < 0 ? error_errno(e, r, shown, "failed to restore") : 0;
}
