#include "agent/upkeep/snapshot_files.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/render/static_pod.h"
#include "agent/upkeep/snapshot_pack.h"
#include "pki/kubelet.h"
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>

enum { MAX_DEPTH = 8, MAX_FILES = 8192 };

struct find {
        const char *root;
        snapshot_warn_fn warn;
        struct snapshot_files *to;
};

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
                char **v = reallocarray(f->v, room, sizeof *v);

                if (!v)
                        return -ENOMEM;
                f->v = v;
                f->room = room;
        }
        if (!(f->v[f->n] = strdup(path)))
                return -ENOMEM;
        f->n++;
        return 0;
}

/* 1: it is among them. 0: it is none, or left out. */
static int add_file(struct find *x, const char *path) {
        char real[PATH_MAX];
        struct stat st;
        int r;

        if (has(x->to, path))
                return 1;
        if (root_path(real, x->root, path) < 0 || stat(real, &st) < 0 || !S_ISREG(st.st_mode))
                return 0;
        if (st.st_size > SNAPSHOT_FILE_MAX || x->to->n == MAX_FILES || !snapshot_name_valid(path + 1)) {
                x->warn(path, st.st_size > SNAPSHOT_FILE_MAX ? "is larger than 1 MiB, and left out"
                              : x->to->n == MAX_FILES        ? "is one file too many, and left out"
                                                             : "has a name that is left out");
                return 0;
        }
        r = keep(x->to, path);
        return r < 0 ? r : 1;
}

/* kubeadm's old copies of etcd's data; and what a killed writer has left (pki/file.h). */
static bool is_passed_over(const char *path, const char *name) {
        size_t n = strlen(name);

        return !strcmp(path, KUBE_DIR "/tmp") || (*name == '.' && n > 8 && !strcmp(name + n - 8, ".triarch"));
}

static int not_dots(const struct dirent *d) {
        return strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0;
}

static int add_tree(struct find *x, const char *path, unsigned depth);

static int add_entry(struct find *x, const char *dir, const char *name, unsigned depth) {
        char path[PATH_MAX], real[PATH_MAX];
        struct stat st;

        if (root_path_below(path, "", dir, name) < 0 || is_passed_over(path, name) ||
            root_path(real, x->root, path) < 0 || lstat(real, &st) < 0)
                return 0;
        return S_ISDIR(st.st_mode) ? add_tree(x, path, depth + 1) : add_file(x, path);
}

/* A link to a directory is followed at the top alone: /etc/kubernetes/pki may be one. */
static int add_tree(struct find *x, const char *path, unsigned depth) {
        struct dirent **list;
        char real[PATH_MAX];
        int n, r = 0;

        if (depth > MAX_DEPTH || root_path(real, x->root, path) < 0 ||
            (n = scandir(real, &list, not_dots, alphasort)) < 0)
                return depth <= MAX_DEPTH && errno == ENOMEM ? -ENOMEM : 0;
        for (int i = 0; i < n; i++) {
                if (r >= 0)
                        r = add_entry(x, path, list[i]->d_name, depth);
                free(list[i]);
        }
        free(list);
        return r < 0 ? r : 0;
}

/* ---- what the static pods' arguments name ---- */

static const char *text_at(const struct ynode *map, const char *key) {
        const struct ynode *n = ynode_get(map, key);

        return n && n->kind == YNODE_SCALAR ? n->value : "";
}

static const char *host_path_of(const struct static_pod *p, const char *volume) {
        const struct ynode *list = ynode_get(ynode_get(p->docs.items[0], "spec"), "volumes");

        for (size_t i = 0; list && list->kind == YNODE_LIST && i < list->n; i++)
                if (!strcmp(text_at(list->items[i], "name"), volume))
                        return text_at(ynode_get(list->items[i], "hostPath"), "path");
        return "";
}

bool snapshot_files_on_host(const struct static_pod *p, const char *path, char out[PATH_MAX]) {
        const struct ynode *list = ynode_get(p->container, "volumeMounts");
        size_t longest = 0;

        for (size_t i = 0; list && list->kind == YNODE_LIST && i < list->n; i++) {
                const char *at = text_at(list->items[i], "mountPath");
                const char *host = host_path_of(p, text_at(list->items[i], "name"));
                size_t n = strlen(at);

                while (n > 1 && at[n - 1] == '/')
                        n--;
                if (n < longest || !n || !*host || strncmp(at, path, n) != 0 || (path[n] && path[n] != '/'))
                        continue;
                longest = n;
                snprintf(out, PATH_MAX, "%s%s", host, path + n);
        }
        return longest > 0;
}

static int add_named(struct find *x, const struct static_pod *pod, struct error *e) {
        const char *value;
        char name[64], path[PATH_MAX];
        int r = 0;

        for (size_t i = 0; r >= 0 && (value = static_pod_nth(pod, i, name)); i++) {
                bool encryption = !strcmp(name, "encryption-provider-config");

                if (!*name || *value != '/' || strstr(name, "log") ||
                    !snapshot_files_on_host(pod, value, path))
                        continue;
                if ((r = add_file(x, path)) < 0 || !encryption)
                        continue;
                if (r == 0)
                        return error_file(e, -ENOENT, path,
                                          "has the keys that etcd's data is encrypted with, and cannot be "
                                          "had: without it a snapshot is of no use");
                snprintf(x->to->encryption, sizeof x->to->encryption, "%s", path);
        }
        return r < 0 ? r : 0;
}

static int add_pods(struct find *x, struct error *e) {
        static const char *const pods[] = { "kube-apiserver", "kube-controller-manager", "kube-scheduler",
                                            "etcd" };
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(pods) && r >= 0; i++) {
                CLEANUP(static_pod_done) struct static_pod pod;

                r = static_pod_load(x->root, pods[i], &pod, e);
                if (r == 0)
                        r = add_named(x, &pod, e);
                else if (r == -ENOENT)
                        r = 0;
        }
        return r;
}

static const char *const singles[] = {
        PKI_KUBELET_HOME "/config.yaml",
        PKI_KUBELET_HOME "/instance-config.yaml",
        PKI_KUBELET_HOME "/kubeadm-flags.env",
        "/etc/default/kubelet",
        "/etc/sysconfig/kubelet",
};

int snapshot_files_find(const char *root, const struct config *c, snapshot_warn_fn warn,
                        struct snapshot_files *ret, struct error *e) {
        const char *trees[] = { TRIARCH_CONFIG_DIR, KUBE_DIR, c->cert_dir, c->patches_dir };
        struct find x = { .root = root, .warn = warn, .to = ret };
        char path[PATH_MAX];
        int r = 0;

        *ret = (struct snapshot_files){ 0 };
        if (c->witness)
                warn(KUBE_MANIFESTS_DIR "/kube-apiserver.yaml",
                     "is not on a witness, nor are the keys that Secrets may be encrypted with: a master's "
                     "snapshot has them");
        for (size_t i = 0; i < ARRAY_SIZE(trees) && r >= 0; i++) {
                snprintf(path, sizeof path, "%s", trees[i] ? trees[i] : "");
                for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
                        path[n - 1] = '\0';
                r = *path ? add_tree(&x, path, 0) : 0;
        }
        for (size_t i = 0; i < ARRAY_SIZE(singles) && r >= 0; i++)
                r = add_file(&x, singles[i]);
        if (r == -ENOMEM)
                return error_memory(e);
        return (r = add_pods(&x, e)) == -ENOMEM ? error_memory(e) : r;
}
