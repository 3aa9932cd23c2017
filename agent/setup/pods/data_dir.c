#include "agent/setup/pods/data_dir.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>

static int dir_of_flag(const char *root, const struct static_pod *pod, const char *flag, char out[PATH_MAX],
                       struct error *e) {
        const char *value = static_pod_flag(pod, flag);
        char path[PATH_MAX];

        if (!value || static_pod_host_path(pod, value, path) < POD_MOUNT_FILE ||
            root_path(out, root, path) < 0)
                return error_file(
                        e, -EINVAL, KUBE_ETCD_MANIFEST,
                        "the etcd command must have --%s=DIR, with a directory inside a hostPath volume",
                        flag);
        return 0;
}

int data_dir_of_pod(const char *root, const struct static_pod *pod, char data[PATH_MAX], char wal[PATH_MAX],
                    struct error *e) {
        int r;

        *wal = '\0';
        if ((r = dir_of_flag(root, pod, "data-dir", data, e)) < 0)
                return r;
        return static_pod_flag(pod, "wal-dir") ? dir_of_flag(root, pod, "wal-dir", wal, e) : 0;
}

bool data_dir_in_use(const char *data_dir) {
        CLEANUP(closep) int fd = -1;
        char path[PATH_MAX];

        if (root_path(path, data_dir, "/member/snap/db") < 0)
                return false;
        if ((fd = file_open(path)) < 0)
                return false;
        return flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
}

int data_dir_keep(const char *phase, const char *path, const char *name) {
        CLEANUP(closep) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        char renamed[NAME_MAX + 48], when[32];
        time_t now = time(NULL);
        struct tm tm;

        if (dir < 0)
                return errno == ENOENT ? 0 : -errno;
        do {
                strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
                snprintf(renamed, sizeof renamed, "%s.before-%s", name, when);
                now++;
        } while (faccessat(dir, renamed, F_OK, AT_SYMLINK_NOFOLLOW) == 0);
        if (renameat(dir, name, dir, renamed) < 0)
                return errno == ENOENT ? 0 : -errno;
        progress_print("[%s] moved the old data to %s/%s", phase, path, renamed);
        return fsync(dir) < 0 ? -errno : 0;
}
