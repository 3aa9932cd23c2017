#include "agent/lifecycle/snapshot/files.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/snapshot/pack.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/named_files.h"
#include "agent/state/render/references.h"
#include "agent/state/render/resolver.h"
#include "agent/state/render/static_pod.h"
#include "pki/kubelet.h"
#include "templates/render.h"
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <sys/stat.h>

enum { MAX_DEPTH = 8, MAX_FILES = 8192, VOLUME_FILES = 256, VOLUME_BYTES = 8 << 20 };

struct file_search {
        const char *root;
        snapshot_warn_fn warn;
        struct snapshot_files *to;
        bool in_volume; /* logs are skipped, and the limits apply to the two counters */
        size_t files, bytes;
};

/* ---- which volumes belong in a snapshot ---- */

enum volume_content {
        VOLUME_SYSTEM,        /* the operating system, the kubelet or the database provides it */
        VOLUME_TRANSIENT,     /* logs, sockets and temporary files: only the directory is needed */
        VOLUME_DATA,          /* the pod writes its state there, so a copy would be inconsistent */
        VOLUME_CONFIGURATION, /* saved */
};

/* The first match wins. */
static const struct {
        const char *pattern;
        enum volume_content content;
} places[] = {
        { "/", VOLUME_SYSTEM },
        { "/etc", VOLUME_SYSTEM },
        { "/etc/hostname", VOLUME_SYSTEM },
        { "/etc/hosts", VOLUME_SYSTEM },
        { "/etc/localtime", VOLUME_SYSTEM },
        { "/etc/machine-id", VOLUME_SYSTEM },
        { "/etc/os-release", VOLUME_SYSTEM },
        { "/etc/resolv.conf", VOLUME_SYSTEM },
        { "/etc/ssl", VOLUME_SYSTEM },
        { "/etc/ssl/certs", VOLUME_SYSTEM },
        { "/dev", VOLUME_SYSTEM },
        { "/dev/*", VOLUME_SYSTEM },
        { "/proc", VOLUME_SYSTEM },
        { "/proc/*", VOLUME_SYSTEM },
        { "/sys", VOLUME_SYSTEM },
        { "/sys/*", VOLUME_SYSTEM },
        { "/lib/modules*", VOLUME_SYSTEM },
        { "/usr/lib*", VOLUME_SYSTEM },
        { "/usr/share/*", VOLUME_SYSTEM },
        { "/var/lib/kubelet*", VOLUME_SYSTEM },
        { "/run", VOLUME_SYSTEM },
        { "/tmp", VOLUME_SYSTEM },
        { "/var/log", VOLUME_SYSTEM },
        { "/var/run", VOLUME_SYSTEM },
        { "/run/*", VOLUME_TRANSIENT },
        { "/tmp/*", VOLUME_TRANSIENT },
        { "/var/log/*", VOLUME_TRANSIENT },
        { "/var/run/*", VOLUME_TRANSIENT },
};

/* Classifies a volume. `path` is the normalized v->host_path. `of_etcd` is true if the pod is the
 * cluster's etcd. */
static enum volume_content classify_volume(const struct pod_volume *v, const char *path, bool of_etcd) {
        const char *dir;

        if ((of_etcd && v->writable) || !strcmp(v->name, "flexvolume-dir"))
                return VOLUME_SYSTEM;
        for (size_t i = 0; (dir = tmpl_ca_dir(i)); i++)
                if (!strcmp(dir, path))
                        return VOLUME_SYSTEM;
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                if (fnmatch(places[i].pattern, path, 0) == 0)
                        return places[i].content;
        /* Outside /var, a writable mount is usually configuration whose readOnly was omitted. */
        return v->writable && !strncmp(path, "/var/", 5) ? VOLUME_DATA : VOLUME_CONFIGURATION;
}

/* Tells whether a file in a saved volume is a log, such as a rotated audit log. */
static bool is_log(const char *name) {
        return fnmatch("*.log", name, 0) == 0 || fnmatch("*.log.*", name, 0) == 0;
}

/* ---- files and directory trees ---- */

void snapshot_files_done(struct snapshot_files *f) {
        for (size_t i = 0; i < f->n; i++)
                free(f->v[i]);
        free(f->v);
        *f = (struct snapshot_files){ 0 };
}

static bool has(const struct snapshot_files *f, const char *path) {
        for (size_t i = 0; i < f->n; i++)
                if (!strcmp(f->v[i], path))
                        return true;
        return false;
}

static int keep(struct snapshot_files *f, const char *path) {
        if (f->n == f->room) {
                size_t room = f->room ? 2 * f->room : 64;

                if (!ARRAY_RESIZE(f->v, room))
                        return -ENOMEM;
                f->room = room;
        }
        if (!(f->v[f->n] = strdup(path)))
                return -ENOMEM;
        f->n++;
        return 0;
}

static const char *why_omitted(const struct file_search *search, const char *path, const struct stat *st) {
        if (st->st_size > SNAPSHOT_FILE_MAX)
                return "is omitted because it is larger than 1 MiB";
        if (search->to->n == MAX_FILES)
                return "is omitted because the snapshot has too many files";
        if (!snapshot_name_valid(path + 1))
                return "is omitted because its name is not allowed in a snapshot";
        return NULL;
}

/* Adds a file. Returns 1 if it is in the list, 0 if it is not a regular file or is omitted, or a negative
 * errno. */
static int add_file(struct file_search *search, const char *path) {
        char real[PATH_MAX];
        struct stat st;
        const char *why;
        int r;

        if (has(search->to, path))
                return 1;
        if (search->in_volume && is_log(path))
                return 0;
        if (root_path(real, search->root, path) < 0 || stat(real, &st) < 0 || !S_ISREG(st.st_mode))
                return 0;
        if ((why = why_omitted(search, path, &st))) {
                search->warn(path, why);
                return 0;
        }
        if (search->in_volume) {
                search->files++;
                search->bytes += (size_t)st.st_size;
                if (search->files > VOLUME_FILES || search->bytes > VOLUME_BYTES)
                        return -E2BIG;
        }
        r = keep(search->to, path);
        return r < 0 ? r : 1;
}

/* Excludes kubeadm's old copies of etcd's data, and the temporary files of killed writers
 * (agent/base/util/file.h). */
static bool is_excluded(const char *path, const char *name) {
        size_t n = strlen(name);

        return !strcmp(path, KUBE_DIR "/tmp") || (*name == '.' && n > 8 && !strcmp(name + n - 8, ".triarch"));
}

static int not_dots(const struct dirent *d) {
        return strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0;
}

static int add_tree(struct file_search *search, const char *path, unsigned depth);

static int add_entry(struct file_search *search, const char *dir, const char *name, unsigned depth) {
        char path[PATH_MAX], real[PATH_MAX];
        struct stat st;

        if (root_path_below(path, "", dir, name) < 0 || is_excluded(path, name) ||
            root_path(real, search->root, path) < 0 || lstat(real, &st) < 0)
                return 0;
        if (S_ISDIR(st.st_mode))
                return add_tree(search, path, depth + 1);
        return add_file(search, path);
}

/* Adds a directory tree. Follows a symbolic link to a directory only at the top, because
 * /etc/kubernetes/pki may be such a link. */
static int add_tree(struct file_search *search, const char *path, unsigned depth) {
        struct dirent **list;
        char real[PATH_MAX];
        int n, r = 0;

        if (depth > MAX_DEPTH || root_path(real, search->root, path) < 0)
                return 0;
        if ((n = scandir(real, &list, not_dots, alphasort)) < 0)
                return errno == ENOMEM ? -ENOMEM : 0;
        for (int i = 0; i < n; i++) {
                if (r >= 0)
                        r = add_entry(search, path, list[i]->d_name, depth);
                free(list[i]);
        }
        free(list);
        return r < 0 ? r : 0;
}

/* ---- files that flags and fields refer to ---- */

bool snapshot_files_on_host(const struct static_pod *p, const char *path, char out[PATH_MAX]) {
        return static_pod_host_path(p, path, out) >= POD_MOUNT_FILE;
}

static int add_named(struct file_search *search, const struct named_file *f) {
        int r;

        if (!f->host || f->volume)
                return 0;
        r = add_file(search, f->host);
        if (named_file_is_encryption(f))
                snprintf(search->to->encryption, sizeof search->to->encryption, "%s", f->host);
        if (r == 0 && f->state != NAMED_PRESENT && !f->optional)
                search->warn(f->host,
                             "is required, but is missing on this master and therefore in the snapshot");
        return r;
}

/* A snapshot has no hidden manifests, so a machine restored from it would lack the pod. */
static int check_not_restarting(const char *root, const char *name, struct error *e) {
        char path[PATH_MAX];

        return !hidden_manifest_find(root, name, path)
                       ? 0
                       : error_file(e, -EAGAIN, path,
                                    "a rollout is restarting %s. Try again in a few seconds", name);
}

int snapshot_files_check_restarts(const char *root, struct error *e) {
        const char *name;
        int r = 0;

        for (size_t i = 0; r == 0 && (name = tmpl_pod(i)); i++)
                r = check_not_restarting(root, name, e);
        return r;
}

/* Adds the files that the control plane refers to. An unreadable manifest is an error, because it may
 * refer to the encryption keys. */
static int add_control_plane(struct file_search *search, const struct config *c, struct error *e) {
        CLEANUP(named_files_done) struct named_files list = { .root = search->root, .config = c };
        const char *name;
        int r = 0;

        for (size_t i = 0; r >= 0 && (name = tmpl_pod(i)); i++) {
                CLEANUP(static_pod_done) struct static_pod pod = { 0 };

                if ((r = check_not_restarting(search->root, name, e)) < 0)
                        break;
                if ((r = static_pod_load(search->root, name, &pod, e)) == 0)
                        named_files_add_pod(&list, name, &pod);
                else if (r == -ENOENT)
                        r = check_not_restarting(search->root, name,
                                                 e); /* it may have been hidden just now */
        }
        named_files_add_host(&list);
        for (size_t i = 0; i < list.n && r >= 0; i++)
                r = add_named(search, &list.v[i]);
        return r >= 0 && list.failed ? -ENOMEM : r;
}

/* The key ring is in the certificates directory, and so already in the list. */
static void note_key_ring(struct file_search *search, const struct config *c) {
        struct key_state keys;

        if (encryption_running(search->root, c, &keys) && !key_state_is_off(&keys))
                (void)key_state_path(&keys, c->cert_dir, search->to->encryption);
}

static int add_configured(struct file_search *search, const struct config *c) {
        const struct external_etcd *etcd = &c->etcd_external;
        const struct http_check *check = &c->health.api_server;
        const char *const files[] = { etcd->ca_file,  etcd->cert_file,  etcd->key_file,
                                      check->ca_file, check->cert_file, check->key_file };
        const char *plugins = config_argument(&c->kubelet_extra_args, "image-credential-provider-bin-dir");
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(files) && r >= 0; i++)
                if (files[i])
                        r = add_file(search, files[i]);
        for (size_t i = 0; i < c->vips.n && r >= 0; i++)
                if (c->vips.items[i].key_file)
                        r = add_file(search, c->vips.items[i].key_file);
        if (plugins)
                search->warn(plugins,
                             "is not in the snapshot. Install the kubelet's credential providers on a new "
                             "machine before a recovery");
        return r;
}

/* ---- the volumes of all static pods ---- */

static bool has_any_in(const struct snapshot_files *f, const char *path) {
        size_t n = strlen(path);

        for (size_t i = 0; i < f->n; i++)
                if (!strncmp(f->v[i], path, n) && (!f->v[i][n] || f->v[i][n] == '/'))
                        return true;
        return false;
}

/* Adds the files of a volume. A large volume is omitted entirely, because a part of it would look complete
 * after a recovery. */
static int add_volume_files(struct file_search *search, const char *path) {
        const size_t before = search->to->n;
        struct file_search volume = {
                .root = search->root, .warn = search->warn, .to = search->to, .in_volume = true
        };
        int r = add_file(&volume, path);

        if (r == 0)
                r = add_tree(&volume, path, 0);
        if (r != -E2BIG)
                return r;
        while (search->to->n > before)
                free(search->to->v[--search->to->n]);
        search->warn(path,
                     "is a volume with more than 256 files or 8 MiB. The snapshot contains only those of "
                     "its files that flags refer to; back up the others separately");
        return 0;
}

static int add_volume(struct file_search *search, const struct pod_volume *v, bool of_etcd) {
        enum volume_content content;
        char path[PATH_MAX];
        int r = 0;

        if (!*v->host_path || !reference_resolve("/", v->host_path, path))
                return 0;
        if ((content = classify_volume(v, path, of_etcd)) == VOLUME_CONFIGURATION)
                r = add_volume_files(search, path);
        if (content == VOLUME_DATA)
                search->warn(path,
                             "is a writable volume of a static pod. The snapshot contains only those of its "
                             "files that flags refer to; back up the others separately");
        else if (r >= 0 && content != VOLUME_SYSTEM && *v->type && !strstr(v->type, "OrCreate") &&
                 !has_any_in(search->to, path))
                search->warn(path,
                             "is not in the snapshot, and a static pod does not start without it. Create it "
                             "on a new machine before a recovery");
        return r;
}

/* Adds the volumes of all static pods. Like the kubelet, reads every manifest that is not a hidden file. */
static int add_volumes(struct file_search *search) {
        char pattern[PATH_MAX];
        glob_t g = { 0 };
        int r = 0;

        if (root_path(pattern, search->root, KUBE_MANIFESTS_DIR "/*") == 0 &&
            glob(pattern, 0, NULL, &g) == GLOB_NOSPACE)
                r = -ENOMEM;
        for (size_t i = 0; i < g.gl_pathc && r >= 0; i++) {
                CLEANUP(static_pod_done) struct static_pod pod = { 0 };
                CLEANUP(secret_freep) char *text = NULL;
                const char *manifest = g.gl_pathv[i] + strlen(search->root);
                struct pod_volume v;
                size_t size;

                if (file_read(g.gl_pathv[i], SNAPSHOT_FILE_MAX, &text, &size) < 0)
                        continue;
                if (static_pod_parse(text, size, "", &pod, NULL) == 0)
                        for (size_t k = 0; r >= 0 && static_pod_volume(&pod, k, &v); k++)
                                r = add_volume(search, &v, !strcmp(manifest, KUBE_ETCD_MANIFEST));
                else if (strstr(text, "hostPath"))
                        search->warn(manifest,
                                     "cannot be parsed, so the files in its volumes are not in the snapshot");
        }
        globfree(&g);
        return r;
}

static const char *const singles[] = {
        PKI_KUBELET_HOME "/config.yaml",
        PKI_KUBELET_HOME "/instance-config.yaml",
        PKI_KUBELET_HOME "/kubeadm-flags.env",
        "/etc/default/kubelet",
        "/etc/sysconfig/kubelet",
        RESOLVER_OWN_FILE,
};

static int add_all(struct file_search *search, const struct config *c, struct error *e) {
        const char *trees[] = { TRIARCH_CONFIG_DIR, KUBE_DIR, c->cert_dir, c->patches_dir };
        char path[PATH_MAX];
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(trees); i++) {
                if (!trees[i] || !*trees[i])
                        continue;
                snprintf(path, sizeof path, "%s", trees[i]);
                for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
                        path[n - 1] = '\0';
                if ((r = add_tree(search, path, 0)) < 0)
                        return r;
        }
        for (size_t i = 0; i < ARRAY_SIZE(singles); i++)
                if ((r = add_file(search, singles[i])) < 0)
                        return r;
        note_key_ring(search, c);
        if ((r = add_control_plane(search, c, e)) < 0 || (r = add_configured(search, c)) < 0)
                return r;
        /* Last, so that the limits on volumes never leave out a required file. */
        return add_volumes(search);
}

int snapshot_files_find(const char *root, const struct config *c, snapshot_warn_fn warn,
                        struct snapshot_files *ret, struct error *e) {
        struct file_search search = { .root = root, .warn = warn, .to = ret };
        int r;

        *ret = (struct snapshot_files){ 0 };
        if (c->witness)
                warn(KUBE_MANIFESTS_DIR "/kube-apiserver.yaml",
                     c->encryption_keys.active ? "does not exist on a witness, so this snapshot lacks it"
                                               : "does not exist on a witness, so this snapshot lacks it and "
                                                 "any encryption keys for "
                                                 "Secrets. A master's snapshot contains both");
        r = add_all(&search, c, e);
        if (r == -ENOMEM)
                return error_memory(e);
        return r < 0 ? r : 0;
}
