#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/config/key_state.h"
#include "agent/config/profile.h"
#include "agent/join/journal.h"
#include "agent/join/reset.h"
#include "agent/render/profile_files.h"
#include "agent/render/static_pod.h"
#include "agent/util/file.h"
#include "pki/authority.h"
#include "pki/kubelet.h"
#include "templates/render.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <sys/stat.h>

/* Removes the file, and the temporary file that an interrupted run may have left (agent/util/file.h). */
static int remove_file(struct reset *r, const char *path, struct error *e) {
        char real[PATH_MAX], temp[PATH_MAX];
        const char *name = strrchr(path, '/') + 1;
        int k;

        if (reset_keeps(r, path))
                return 0;
        if (root_path(real, r->root, path) < 0 ||
            snprintf(temp, sizeof temp, "%s%.*s.%s.triarch", r->root, (int)(name - path), path, name) >=
                    (int)sizeof temp)
                return error_errno(e, -ENAMETOOLONG, path, "failed to remove");
        if (faccessat(AT_FDCWD, real, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
                r->removed++;
        if ((k = file_remove(temp)) < 0 || (k = file_remove(real)) < 0)
                return error_errno(e, k, path, "failed to remove");
        return 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)st;
        (void)at;
        if ((type == FTW_DP ? rmdir(path) : unlink(path)) < 0 && errno != ENOENT)
                return errno;
        return 0;
}

/* Returns true if the path must be kept. Snapshots contain every key of the cluster, so they are deleted
 * if the cluster continues without this machine; the other masters have their own. The last master's
 * snapshots are kept, because they may be all that remains of the cluster. */
static bool stays(const struct reset *r, const char *path) {
        return reset_keeps(r, path) || ((!r->left || r->last_master) && !strcmp(path, TRIARCH_SNAPSHOT_DIR));
}

/* Empties the directory, depth first. Links are removed, not followed. FTW_MOUNT would skip everything on
 * an overlay file system, where files and directories have different device numbers. */
static int empty_dir(struct reset *r, const char *path, struct error *e) {
        const struct dirent *entry;
        char real[PATH_MAX];
        struct stat st;
        int k = 0;
        DIR *d;

        if (root_path(real, r->root, path) < 0)
                return error_errno(e, -ENAMETOOLONG, path, "failed to remove");
        /* Follow a symbolic link only if the previous contents of the directory are known. */
        if ((reset_keeps(r, path) ? stat(real, &st) : lstat(real, &st)) < 0 || !S_ISDIR(st.st_mode))
                return 0;
        if (!(d = opendir(real)))
                return error_errno(e, -errno, path, "failed to remove");
        while (k == 0 && (entry = readdir(d))) {
                if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..") ||
                    (k = root_path_below(real, r->root, path, entry->d_name)) < 0 ||
                    stays(r, real + strlen(r->root)))
                        continue;
                k = nftw(real, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
                k = k < 0 ? -errno : -k;
        }
        closedir(d);
        return k < 0 ? error_errno(e, k, path, "failed to remove") : 0;
}

int reset_etcd_data(struct reset *r, struct error *e) {
        return r->worker ? 0 : empty_dir(r, r->etcd_dir, e);
}

static void remove_dir_if_empty(const struct reset *r, const char *path) {
        char real[PATH_MAX];

        if (!reset_keeps(r, path) && root_path(real, r->root, path) == 0)
                rmdir(real);
}

static int remove_glob(struct reset *r, const char *pattern, struct error *e) {
        char real[PATH_MAX];
        glob_t g = { 0 };
        int k = 0;

        if (root_path(real, r->root, pattern) < 0)
                return error_errno(e, -ENAMETOOLONG, pattern, "failed to remove");
        if (glob(real, GLOB_NOSORT, NULL, &g) == 0)
                for (size_t i = 0; i < g.gl_pathc && k == 0; i++)
                        k = remove_file(r, g.gl_pathv[i] + strlen(r->root), e);
        globfree(&g);
        return k;
}

static const char *const pods[] = { "kube-scheduler", "kube-controller-manager", "kube-apiserver", "etcd" };

int reset_manifests(struct reset *r, bool etcd, struct error *e) {
        char hidden[PATH_MAX];
        unsigned mode;
        int k;

        for (size_t i = 0; i < ARRAY_SIZE(pods) - !etcd; i++) {
                snprintf(hidden, sizeof hidden, STATIC_POD_HIDDEN_FORMAT, pods[i]);
                if ((k = remove_file(r, tmpl_path(pods[i], &mode), e)) < 0 ||
                    (k = remove_file(r, hidden, e)) < 0)
                        return k;
        }
        return 0;
}

/* Removes triarch's kubelet files. The kubelet's own state is kept, and does not affect the next join. */
static int remove_kubelet(struct reset *r, struct error *e) {
        const char *name;
        int k;

        for (size_t i = 0; (name = tmpl_kubelet_file(i)); i++) {
                const char *path = tmpl_path(name, NULL);
                char dir[PATH_MAX];

                if ((k = remove_file(r, path, e)) < 0)
                        return k;
                snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
                remove_dir_if_empty(r, dir);
        }
        k = remove_glob(r, PKI_KUBELET_DIR "/kubelet-server-*.pem", e);
        return k < 0 ? k : remove_glob(r, PKI_KUBELET_DIR "/kubelet-client-*.pem", e);
}

/* An external etcd keeps the encrypted Secrets, and this may be the last master that has their keys. A
 * repeated reset finds no configuration, and must not delete what the first one has kept. */
static bool ring_stays(const struct reset *r) {
        if (r->left || root_has(r->root, TRIARCH_RETIRED_FILE))
                return false;
        return !r->config || (r->config->etcd_external.endpoints.n && r->config->encryption_keys.active);
}

/* The ring's copies of the CAs go with the CAs. */
static int remove_signers(struct reset *r, struct error *e) {
        char pattern[PATH_MAX];
        int k;

        snprintf(pattern, sizeof pattern, "%.4000s/" KEY_RING_DIR "/" PKI_AUTHORITY_PREFIX "*", r->cert_dir);
        if ((k = remove_glob(r, pattern, e)) < 0)
                return k;
        snprintf(pattern, sizeof pattern, "%.4000s/" KEY_RING_DIR "/installing-*", r->cert_dir);
        return remove_glob(r, pattern, e);
}

static int remove_ring(struct reset *r, struct error *e) {
        char path[PATH_MAX];
        int k = 0;

        snprintf(path, sizeof path, "%.4000s/" KEY_RING_DIR, r->cert_dir);
        if (!ring_stays(r))
                k = empty_dir(r, path, e);
        else
                k = remove_signers(r, e);
        remove_dir_if_empty(r, path);
        r->kept_ring = ring_stays(r) && root_has(r->root, path);
        return k;
}

static int remove_pki(struct reset *r, struct error *e) {
        char path[PATH_MAX];
        int k;

        for (size_t i = 0; pki_path(r->cert_dir, KUBE_DIR, i, path); i++)
                if ((k = remove_file(r, path, e)) < 0)
                        return k;
        for (size_t i = 0; pki_triarch_path(i, path); i++)
                if ((k = remove_file(r, path, e)) < 0)
                        return k;
        if ((k = remove_ring(r, e)) < 0)
                return k;
        snprintf(path, sizeof path, "%.4000s/etcd", r->cert_dir);
        remove_dir_if_empty(r, path);
        remove_dir_if_empty(r, r->cert_dir);
        return 0;
}

/* Removes the client files for an external etcd. They belong to the operator, unless the journal shows
 * that a join created them. */
static int remove_external(struct reset *r, struct error *e) {
        const struct external_etcd *x = &r->config->etcd_external;
        const char *const files[] = { x->ca_file, x->cert_file, x->key_file };
        int k = 0;

        for (size_t i = 0; i < ARRAY_SIZE(files) && k == 0; i++)
                if (files[i] && *files[i] == '/')
                        k = remove_file(r, files[i], e);
        return k;
}

static int empty_state(struct reset *r, struct error *e) {
        int k = empty_dir(r, TRIARCH_STATE_DIR, e);

        remove_dir_if_empty(r, TRIARCH_SNAPSHOT_DIR);
        return k;
}

/* config.yaml is removed last, because a repeated reset needs it to find everything else. */
static const char *const own_files[] = {
        TRIARCH_ENROLL_DROPIN,    TRIARCH_MEMBERS_FILE, TRIARCH_MEMBER_ID, TRIARCH_VIP_KEY,
        TRIARCH_VIP_ENVELOPE_KEY, TRIARCH_GONE_FILE,    TRIARCH_MASTER_ID, TRIARCH_RETIRED_FILE,
        TRIARCH_SERVICES_FILE,    TRIARCH_CONFIG_FILE,
};
static const char *const own_dirs[] = {
        (PKI_KUBELET_DIR), PKI_KUBELET_HOME,  KUBE_MANIFESTS_DIR,        KUBE_RETIRED_DIR,    KUBE_DIR,
        TRIARCH_PKI_DIR,   TRIARCH_AGENT_DIR, TRIARCH_ENROLL_DROPIN_DIR, TRIARCH_PATCHES_DIR,
};

int reset_files(struct reset *r, struct error *e) {
        int k;

        if (r->config && r->found && join_has(r->root, JOIN_FOUND) && (k = remove_external(r, e)) < 0)
                return k;
        if ((k = reset_etcd_data(r, e)) < 0 || (k = remove_kubelet(r, e)) < 0 || (k = remove_pki(r, e)) < 0 ||
            (k = empty_state(r, e)) < 0 || (k = empty_dir(r, TRIARCH_AGENT_DIR, e)) < 0 ||
            (k = empty_dir(r, KUBE_RETIRED_DIR, e)) < 0 || (k = empty_dir(r, TRIARCH_PATCHES_DIR, e)) < 0)
                return k;
        if (!r->worker)
                remove_dir_if_empty(r, r->etcd_dir);
        for (size_t i = 0; profile_file(i); i++)
                if ((k = remove_file(r, profile_file(i), e)) < 0)
                        return k;
        remove_dir_if_empty(r, PROFILE_DIR);
        for (size_t i = 0; i < ARRAY_SIZE(own_files); i++)
                if ((k = remove_file(r, own_files[i], e)) < 0)
                        return k;
        for (size_t i = 0; i < ARRAY_SIZE(own_dirs); i++)
                remove_dir_if_empty(r, own_dirs[i]);
        return 0;
}
