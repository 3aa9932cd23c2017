#include "agent/diagnostics/logs/keep.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/diagnostics/logs/pod_file.h"
#include "agent/diagnostics/logs/pod_list.h"
#include <inttypes.h>

static int copy_tail(const struct pod_file *f, const char *dir, const char *name, int64_t first_ns) {
        CLEANUP(freep) char *tail = malloc(LOG_KEEP_BYTES);
        char path[PATH_MAX];
        ssize_t n;
        int r;

        if (!tail)
                return -ENOMEM;
        if ((n = pread(f->fd, tail, LOG_KEEP_BYTES, pod_file_tail(f, LOG_KEEP_BYTES))) < 0)
                return -errno;
        if (snprintf(path, sizeof path, "%s/%s-%019" PRId64 ".log", dir, name, first_ns) >= PATH_MAX)
                return -ENAMETOOLONG;
        if ((r = file_mkdir_p(dir, 0700)) < 0)
                return r;
        return file_write(path, 0600, (gid_t)-1, tail, (size_t)n, 0);
}

static int keep_file(const struct pod_log *log, const char *dir, const char *name, int64_t since_ns) {
        CLEANUP(pod_file_close) struct pod_file f = POD_FILE_INIT;
        int64_t first_ns;
        int r = pod_file_open(log->path, &f);

        if (r < 0 || f.compressed || (r = pod_file_first(&f, &first_ns)) < 0 || first_ns < since_ns)
                return r == -ENOENT || r == -ENODATA ? 0 : r;
        return copy_tail(&f, dir, name, first_ns);
}

/* The kept copies are at the end of the list, with the newest last. */
static void remove_oldest(const struct pod_list *list) {
        for (size_t i = 0; i + LOG_KEEP_FILES < list->n; i++)
                if (!*list->v[i].uid)
                        (void)file_remove(list->v[i].path);
}

void log_keep_failed(const char *root, const char *name, int64_t since_us) {
        CLEANUP(pod_list_done) struct pod_list before = { 0 }, after = { 0 };
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        char logs_dir[PATH_MAX], dir[PATH_MAX];
        int r;

        pod_logs_dir(root, logs_dir);
        if ((r = root_path(dir, root, TRIARCH_FAILED_LOGS_DIR)) == 0)
                r = pod_list_load(root, logs_dir, name, &before, &notes);
        for (size_t i = 0; i < before.n && r == 0; i++)
                if (*before.v[i].uid)
                        r = keep_file(&before.v[i], dir, name, since_us * 1000);
        if (r < 0 || notes.n > 0)
                clean_line(stderr, "failed to keep the log of %s: %s", name, r < 0 ? strerror(-r) : *notes.v);
        if (pod_list_load(root, logs_dir, name, &after, &notes) == 0)
                remove_oldest(&after);
}
