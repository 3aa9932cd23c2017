#include "agent/state/render/etcd_data.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include <dirent.h>
#include <errno.h>

bool etcd_data_dirs(const struct static_pod *pod, struct etcd_dirs *ret) {
        const char *data = static_pod_flag(pod, "data-dir"), *wal = static_pod_flag(pod, "wal-dir");
        char default_wal[PATH_MAX];

        if (!data || root_path(default_wal, data, "/member/wal") < 0)
                return false;
        return static_pod_host_path(pod, data, ret->data) >= POD_MOUNT_FILE &&
               static_pod_host_path(pod, wal && *wal ? wal : default_wal, ret->wal) >= POD_MOUNT_FILE;
}

bool etcd_data_existed(const char *root) {
        return root_has(root, TRIARCH_CLUSTER_UID) || root_has(root, TRIARCH_MASTER_ID);
}

bool etcd_data_is_missing(const char *root, const struct etcd_dirs *dirs) {
        CLEANUP(closedirp) DIR *dir = NULL;
        char path[PATH_MAX];

        if (!etcd_data_existed(root) || root_path(path, root, dirs->wal) < 0)
                return false;
        if (!(dir = opendir(path)))
                return errno == ENOENT;
        errno = 0;
        for (const struct dirent *d; (d = readdir(dir));)
                if (text_has_suffix(d->d_name, ".wal"))
                        return false;
        return errno == 0;
}

bool etcd_data_find_missing(const char *root, struct etcd_dirs *ret) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return static_pod_load(root, "etcd", &pod, NULL) == 0 && etcd_data_dirs(&pod, ret) &&
               etcd_data_is_missing(root, ret);
}

bool etcd_pod_is_guarded(const struct static_pod *pod) {
        return !strcmp(static_pod_flag(pod, "initial-cluster-state") ?: "", "existing");
}

static bool text_is_guarded(const char *text) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return static_pod_parse(text, strlen(text), "", &pod, NULL) == 0 && etcd_pod_is_guarded(&pod);
}

static bool is_item(const char *line, const char *flag) {
        const char *item = line + strspn(line, " ");

        return *item == '-' && !strncmp(item + 1 + strspn(item + 1, " '\""), flag, strlen(flag));
}

char *etcd_manifest_guarded(const char *text) {
        CLEANUP(freep) char *edited = NULL;
        size_t size;
        FILE *f;

        if (text_is_guarded(text))
                return strdup(text);
        if (!(f = open_memstream(&edited, &size)))
                return NULL;
        for (const char *line = text, *end; *line; line = end + (*end == '\n')) {
                end = strchrnul(line, '\n');
                if (!is_item(line, "--initial-cluster-state="))
                        fprintf(f, "%.*s\n", (int)(end - line), line);
                if (is_item(line, "--initial-cluster="))
                        fprintf(f, "%*s- " ETCD_GUARD_FLAG "\n", (int)strspn(line, " "), "");
        }
        return fclose(f) == 0 && text_is_guarded(edited) ? TAKE_PTR(edited) : NULL;
}
