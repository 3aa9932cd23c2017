#include "agent/diagnostics/logs/pod_list.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/yaml.h"
#include "agent/base/util/file.h"
#include <dirent.h>

#define DIGITS "0123456789"

void pod_logs_dir(const char *root, char out[PATH_MAX]) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        CLEANUP(freep) char *text = NULL;
        const struct ynode *dir = NULL;
        char path[PATH_MAX];
        size_t size;

        if (root_path(path, root, "/var/lib/kubelet/config.yaml") == 0 &&
            file_read(path, YAML_MAX_SIZE, &text, &size) == 0 &&
            ydocs_parse(text, size, path, &docs, NULL) == 0 && docs.n > 0)
                dir = ynode_get(docs.items[0], "podLogsDir");
        (void)root_path(out, root, dir && dir->value && *dir->value == '/' ? dir->value : "/var/log/pods");
}

/* Matches N.log, N.log.TIME and N.log.TIME.gz, but not the kubelet's unfinished .tmp files. */
static bool is_container_log(const char *name) {
        const char *s = name + strspn(name, DIGITS);

        if (s == name || strncmp(s, ".log", strlen(".log")) != 0)
                return false;
        s += strlen(".log");
        if (*s == '.')
                s += 1 + strspn(s + 1, DIGITS "-");
        return !*s || !strcmp(s, ".gz");
}

/* Matches the names that keep.c gives to the copies of a pod's logs: NAME-DIGITS.log. */
static bool is_kept_log(const char *name, const char *pod) {
        size_t n = strlen(pod);

        return !strncmp(name, pod, n) && name[n] == '-' &&
               !strcmp(name + n + 1 + strspn(name + n + 1, DIGITS), ".log");
}

/* Orders the files of one directory: by restart count, with the rotated files before the current one. */
static int compare_logs(const void *left, const void *right) {
        const char *a = ((const struct pod_log *)left)->name, *b = ((const struct pod_log *)right)->name;
        const char *a_rest = a + strspn(a, DIGITS), *b_rest = b + strspn(b, DIGITS);
        bool a_current = !strcmp(a_rest, ".log"), b_current = !strcmp(b_rest, ".log");

        if (a_current != b_current && a_rest - a == b_rest - b && !strncmp(a, b, (size_t)(a_rest - a)))
                return a_current ? 1 : -1;
        return a_rest - a != b_rest - b ? (int)((a_rest - a) - (b_rest - b)) : strcmp(a, b);
}

/* While the kubelet compresses a file, the file and its .gz copy both exist. This drops the copy. */
static void drop_twins(struct pod_list *l, size_t from) {
        size_t n = from;

        for (size_t i = from; i < l->n; i++) {
                size_t size = n > from ? strlen(l->v[n - 1].name) : 0;

                if (size && !strncmp(l->v[i].name, l->v[n - 1].name, size) &&
                    !strcmp(l->v[i].name + size, ".gz"))
                        free(l->v[i].path);
                else
                        l->v[n++] = l->v[i];
        }
        l->n = n;
}

static int add_file(struct pod_list *l, const char *dir, const char *name, const char *uid) {
        struct pod_log *v = reallocarray(l->v, l->n + 1, sizeof *v);

        if (!v)
                return -ENOMEM;
        l->v = v;
        if (asprintf(&v[l->n].path, "%s/%s", dir, name) < 0)
                return -ENOMEM;
        v[l->n].name = v[l->n].path + strlen(dir) + 1;
        snprintf(v[l->n].uid, sizeof v->uid, "%s", uid);
        l->n++;
        return 0;
}

static DIR *open_dir(const char *path, struct log_notes *notes) {
        DIR *d = opendir(path);

        if (!d && errno != ENOENT && errno != ENOTDIR)
                log_note(notes, true, "failed to read %s: %s", path, strerror(errno));
        return d;
}

/* Adds the files of a container or, if uid is "", the kept copies. */
static int add_dir(struct pod_list *l, const char *path, const char *pod, const char *uid,
                   struct log_notes *notes) {
        CLEANUP(closedirp) DIR *d = open_dir(path, notes);
        size_t from = l->n;
        int r = 0;

        for (const struct dirent *entry; d && r == 0 && (entry = readdir(d));)
                if (*uid ? is_container_log(entry->d_name) : is_kept_log(entry->d_name, pod))
                        r = add_file(l, path, entry->d_name, uid);
        if (l->n > from)
                qsort(l->v + from, l->n - from, sizeof *l->v, compare_logs);
        drop_twins(l, from);
        return r;
}

/* Returns the UID in the name of a pod's directory, or NULL if the directory is another pod's. A static pod's
 * UID is a hash, which has no dashes. That excludes an application such as "etcd-backup". */
static const char *static_uid(const char *dir, const char *pod) {
        const char *uid = strrchr(dir, '_');
        char prefix[128];
        int n = snprintf(prefix, sizeof prefix, "kube-system_%s-", pod);

        return !strncmp(dir, prefix, (size_t)n) && uid >= dir + n && uid[1] && !strchr(uid, '-') ? uid + 1
                                                                                                 : NULL;
}

int pod_list_load(const char *root, const char *logs_dir, const char *name, struct pod_list *ret,
                  struct log_notes *notes) {
        CLEANUP(closedirp) DIR *d = open_dir(logs_dir, notes);
        char path[PATH_MAX];
        int r = 0;

        *ret = (struct pod_list){ 0 };
        for (const struct dirent *entry; d && r == 0 && (entry = readdir(d));) {
                const char *uid = static_uid(entry->d_name, name);

                if (uid && snprintf(path, sizeof path, "%s/%s/%s", logs_dir, entry->d_name, name) < PATH_MAX)
                        r = add_dir(ret, path, name, uid, notes);
        }
        if (r == 0 && root_path(path, root, TRIARCH_FAILED_LOGS_DIR) == 0)
                r = add_dir(ret, path, name, "", notes);
        return r;
}

bool pod_list_continues(const struct pod_list *l, size_t i) {
        const struct pod_log *log = &l->v[i];
        size_t up_to_dot = (size_t)(log->name - log->path) + strspn(log->name, DIGITS) + 1;

        return i + 1 < l->n && *log->uid && !strncmp(log->path, l->v[i + 1].path, up_to_dot);
}

void pod_list_done(struct pod_list *l) {
        for (size_t i = 0; i < l->n; i++)
                free(l->v[i].path);
        free(l->v);
        *l = (struct pod_list){ 0 };
}
