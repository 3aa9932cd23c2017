/* The moves of a manifest between the kubelet's directory and the three places in control.h, and what it says
 * about a stop. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/common/yaml.h"
#include "agent/base/util/file.h"
#include "agent/setup/pods/control.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/manifest_copy.h"
#include "agent/state/render/static_pod.h"
#include <fcntl.h>
#include <sys/stat.h>

enum { MANIFEST_MAX = 1 << 20, PATH_SIZE = 128 };

static const struct {
        const char *name, *file;
} pods[CONTROL_PODS] = {
        [POD_ETCD] = { "etcd", "etcd.yaml" },
        [POD_APISERVER] = { "kube-apiserver", "kube-apiserver.yaml" },
        [POD_CONTROLLER_MANAGER] = { "kube-controller-manager", "kube-controller-manager.yaml" },
        [POD_SCHEDULER] = { "kube-scheduler", "kube-scheduler.yaml" },
};

const char *control_pod_name(enum control_pod p) {
        return pods[p].name;
}

const char *control_pod_file(enum control_pod p) {
        return pods[p].file;
}

struct places { /* without the root */
        char shown[PATH_SIZE], hidden[PATH_SIZE], parked[PATH_SIZE], retired[PATH_SIZE];
};

static struct places places_of(enum control_pod p) {
        struct places at;

        snprintf(at.shown, sizeof at.shown, KUBE_MANIFESTS_DIR "/%s", pods[p].file);
        snprintf(at.hidden, sizeof at.hidden, STATIC_POD_HIDDEN_FORMAT, pods[p].name);
        snprintf(at.parked, sizeof at.parked, POD_PARKED_DIR "/%s", pods[p].file);
        snprintf(at.retired, sizeof at.retired, KUBE_RETIRED_DIR "/%s", pods[p].file);
        return at;
}

void control_pod_find_etcd(const char *root, char out[PATH_MAX]) {
        const struct places at = places_of(POD_ETCD);
        const char *const paths[] = { at.shown, at.hidden, RESET_ETCD_MANIFEST, at.parked, at.retired };

        *out = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(paths) && !*out; i++)
                if (root_has(root, paths[i]))
                        snprintf(out, PATH_MAX, "%s", paths[i]);
}

/* ---- the operator's copies ---- */

static int hide_copy(const char *root, const struct manifest_copy *copy) {
        char name[sizeof copy->path], from[PATH_MAX], to[PATH_MAX];
        unsigned n = 0;

        do
                snprintf(name, sizeof name, KUBE_MANIFESTS_DIR "/.%.200s.%u", basename(copy->path), ++n);
        while (root_has(root, name));
        if (root_path(from, root, copy->path) < 0 || root_path(to, root, name) < 0)
                return -ENAMETOOLONG;
        if (rename(from, to) < 0)
                return -errno;
        clean_line(stderr, "triarch: warning: renamed %s to %s, because the kubelet would start %s from it",
                   copy->path, name, copy->pod);
        return 0;
}

/* Keeps the kubelet from starting the pod from a backup, possibly while etcd's data is being replaced. */
static int hide_copies(const char *root, enum control_pod p, struct error *e) {
        const struct places at = places_of(p);
        struct manifest_copy copy;
        int r;

        if (!root_has(root, at.shown) && !root_has(root, at.hidden) && !root_has(root, at.parked))
                return 0;
        while (manifest_copy_find(root, pods[p].name, &copy))
                if ((r = hide_copy(root, &copy)) < 0)
                        return error_errno(e, r, copy.path, "failed to rename this second manifest of %s",
                                           copy.pod);
        return 0;
}

/* ---- hidden ---- */

int control_pod_hide_existing(enum control_pod p, struct error *e) {
        const struct places at = places_of(p);

        return rename(at.shown, at.hidden) < 0 ? error_errno(e, -errno, at.shown, "failed to rename") : 0;
}

int control_pod_hide(enum control_pod p, struct error *e) {
        int r = hide_copies("", p, e);

        if (r < 0)
                return r;
        r = control_pod_hide_existing(p, e);
        return r == -ENOENT ? 0 : r;
}

bool control_pod_is_replaceable(enum control_pod p, mode_t *ret_mode) {
        const struct places at = places_of(p);
        struct stat st;

        if (lstat(at.shown, &st) < 0)
                return false;
        *ret_mode = st.st_mode;
        return S_ISREG(st.st_mode) && st.st_uid == 0 && st.st_gid == 0;
}

int control_pod_hide_as(enum control_pod p, mode_t mode, const char *text, struct error *e) {
        const struct places at = places_of(p);
        int r;

        if ((r = text_file_replace(at.hidden, mode, text, e)) < 0)
                return r;
        r = file_remove(at.shown);
        return r < 0 ? error_errno(e, r, at.shown, "failed to replace") : 0;
}

/* A journal may be on another file system, and must not record the end of a step before this is on disk. */
static int rename_back(const char *root, const struct places *at) {
        char from[PATH_MAX], to[PATH_MAX], dir[PATH_MAX];
        CLEANUP(closep) int fd = -1;

        if (root_path(from, root, at->hidden) < 0 || root_path(to, root, at->shown) < 0 ||
            root_path(dir, root, KUBE_MANIFESTS_DIR) < 0)
                return -ENAMETOOLONG;
        if (access(to, F_OK) == 0)
                return file_remove(from);
        fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return fd < 0 || rename(from, to) < 0 || fsync(fd) < 0 ? -errno : 0;
}

int control_pod_show(const char *root, enum control_pod p, struct error *e) {
        const struct places at = places_of(p);
        int r = root_has(root, at.hidden) ? rename_back(root, &at) : 0;

        return r < 0 ? error_errno(e, r, at.shown, "failed to restore") : 0;
}

/* ---- parked ---- */

enum if_present { REPLACE_TARGET, KEEP_TARGET };

/* Copies and deletes, because /etc and /var may be different file systems. */
static int move_file(const char *from, const char *dir, const char *to, enum if_present rule) {
        CLEANUP(secret_freep) char *text = NULL;
        struct stat st;
        size_t size;
        int r = file_read_stat(from, YAML_MAX_SIZE, &text, &size, &st);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if ((r = file_mkdir_p(dir, 0700)) < 0)
                return r;
        r = file_write(to, st.st_mode & 0777, st.st_gid, text, size, rule == KEEP_TARGET ? FILE_EXCL : 0);
        if (r == -EEXIST && rule == KEEP_TARGET)
                r = 0;
        return r < 0 ? r : file_remove(from);
}

static int move(const char *root, enum control_pod p, const char *source, const char *target_dir,
                enum if_present rule, struct error *e) {
        char from[PATH_MAX], dir[PATH_MAX], to[PATH_MAX];
        int r;

        if (root_path(from, root, source) < 0 || root_path(dir, root, target_dir) < 0 ||
            root_path_below(to, "", dir, pods[p].file) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        r = move_file(from, dir, to, rule);
        return r < 0 ? error_errno(e, r, from, "failed to move the manifest to %s", dir) : 0;
}

int control_pod_park(const char *root, enum control_pod p, struct error *e) {
        const struct places at = places_of(p);
        char hidden[PATH_MAX];
        int r;

        if ((r = hide_copies(root, p, e)) < 0)
                return r;
        /* Showing it first would let the kubelet start the pod. */
        if (hidden_manifest_find(root, pods[p].name, hidden))
                return move(root, p, hidden, POD_PARKED_DIR, REPLACE_TARGET, e);
        /* Deletes an outdated hidden copy, which a repeated run would mistake for the manifest. */
        if ((r = control_pod_show(root, p, e)) < 0)
                return r;
        return move(root, p, at.shown, POD_PARKED_DIR, REPLACE_TARGET, e);
}

int control_pod_unpark(const char *root, enum control_pod p, struct error *e) {
        const struct places at = places_of(p);

        return move(root, p, at.parked, KUBE_MANIFESTS_DIR, KEEP_TARGET, e);
}

/* ---- retired ---- */

/* Copies and deletes, because the manifests directory may be a separate mount. Earlier copies are kept. */
static int move_to_unused_name(const char *root, enum control_pod p) {
        const struct places at = places_of(p);
        CLEANUP(freep) char *text = NULL;
        char name[PATH_SIZE], from[PATH_MAX], to[PATH_MAX];
        size_t size;
        int r;

        memcpy(name, at.retired, sizeof name);
        for (unsigned n = 1; root_has(root, name); n++)
                snprintf(name, sizeof name, KUBE_RETIRED_DIR "/%s.%u", pods[p].file, n);
        if (root_path(from, root, at.shown) < 0 || root_path(to, root, name) < 0)
                return -ENAMETOOLONG;
        if ((r = file_read(from, MANIFEST_MAX, &text, &size)) < 0)
                return r;
        if ((r = root_mkdir(root, KUBE_RETIRED_DIR, 0700)) < 0)
                return r;
        if ((r = file_write(to, 0600, (gid_t)-1, text, size, FILE_EXCL)) < 0)
                return r;
        return file_remove(from);
}

int control_pod_retire(const char *root, enum control_pod p, struct error *e) {
        const struct places at = places_of(p);
        int r;

        if ((r = hide_copies(root, p, e)) < 0)
                return r;
        /* An interrupted rollout would put a hidden manifest back later. */
        if ((r = control_pod_show(root, p, e)) < 0)
                return r;
        if (!root_has(root, at.shown))
                return 0;
        if ((r = move_to_unused_name(root, p)) < 0)
                return error_errno(e, r, at.shown, "failed to move to " KUBE_RETIRED_DIR);
        printf("[retire] moved %s to " KUBE_RETIRED_DIR "\n", at.shown);
        return 0;
}

bool control_api_stops_quickly(void) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return static_pod_load("", "kube-apiserver", &pod, NULL) == 0 &&
               !static_pod_flag(&pod, "shutdown-delay-duration") &&
               !static_pod_flag(&pod, "shutdown-watch-termination-grace-period") &&
               !ynode_get(ynode_get(pod.docs.items[0], "spec"), "terminationGracePeriodSeconds");
}
