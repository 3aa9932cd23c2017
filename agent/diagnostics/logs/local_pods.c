/* Selects the log files of the static pods that can contain lines of the window, and reads them. */
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/diagnostics/logs/local.h"
#include "agent/diagnostics/logs/pod_file.h"
#include "agent/diagnostics/logs/pod_list.h"
#include "agent/diagnostics/logs/stamp.h"

constexpr int64_t NO_TIME = INT64_MIN;

struct pod_reader {
        struct log_local *local;
        const struct log_component *component;
        struct pod_list list;
        struct cri_parser parser;
        int64_t *first_ns; /* of each file in the list, or NO_TIME */
        bool copy;         /* the current file is a kept copy */
};

static void pod_reader_done(struct pod_reader *p) {
        pod_list_done(&p->list);
        cri_parser_done(&p->parser);
        free(p->first_ns);
}

/* The kubelet may have compressed the file since it was listed. */
static int open_log(const struct pod_log *log, struct pod_file *ret) {
        char path[PATH_MAX];
        int r = pod_file_open(log->path, ret);

        return r == -ENOENT && root_path(path, log->path, ".gz") == 0 ? pod_file_open(path, ret) : r;
}

static int note_failure(struct pod_reader *p, const struct pod_log *log, int r) {
        if (r == -ENOMEM)
                return r;
        if (r == -ENODATA) /* a power loss can leave such a file, and no retry helps */
                log_note(&p->local->notes, false, "%s has no lines in the CRI log format", log->path);
        else if (r < 0 && r != -ENOENT)
                log_note(&p->local->notes, true, "failed to read %s: %s", log->path,
                         r == -EBADMSG ? "the compressed data is damaged" : strerror(-r));
        return 0;
}

static int read_first_time(struct pod_reader *p, size_t i) {
        CLEANUP(pod_file_close) struct pod_file f = POD_FILE_INIT;
        int r = open_log(&p->list.v[i], &f);

        p->first_ns[i] = NO_TIME;
        if (r == 0 && f.size > 0)
                r = pod_file_first(&f, &p->first_ns[i]);
        return note_failure(p, &p->list.v[i], r);
}

/* Returns the first time in the next file of the same pod, which is when file i ended, or NO_TIME. */
static int64_t next_first(const struct pod_reader *p, size_t i) {
        for (size_t k = i + 1; k < p->list.n && *p->list.v[i].uid; k++)
                if (p->first_ns[k] != NO_TIME)
                        return strcmp(p->list.v[k].uid, p->list.v[i].uid) ? NO_TIME : p->first_ns[k];
        return NO_TIME;
}

/* Tells whether each file of a pod begins after the one before it. If not, the clock was set back. */
static bool files_in_order(const struct pod_reader *p) {
        for (size_t i = 0; i < p->list.n; i++) {
                int64_t next_ns = next_first(p, i);

                if (next_ns != NO_TIME && next_ns < p->first_ns[i])
                        return false;
        }
        return true;
}

/* Tells whether a compressed file lies outside the window. Only its first line can be read quickly. */
static bool is_outside(const struct pod_reader *p, size_t i) {
        const struct log_query *q = &p->local->batch.query;
        int64_t next_ns = next_first(p, i);

        return p->first_ns[i] >= q->until_ns + LOG_TOLERANCE_NS ||
               (next_ns != NO_TIME && next_ns < q->since_ns - LOG_TOLERANCE_NS);
}

static int on_line(void *userdata, const struct log_line *line) {
        struct pod_reader *p = userdata;
        const struct log_line named = { line->time_ns, p->component->name, line->text, line->size };

        return log_batch_add(&p->local->batch, &named, p->copy);
}

static int read_file(struct pod_reader *p, size_t i, bool in_order) {
        CLEANUP(pod_file_close) struct pod_file f = POD_FILE_INIT;
        const struct log_query *q = &p->local->batch.query;
        const struct pod_log *log = &p->list.v[i];
        int r;

        if (in_order && !q->scan && strstr(log->name, ".gz") && is_outside(p, i) &&
            !cri_parser_has_part(&p->parser))
                return cri_parser_flush(&p->parser);
        p->copy = !*log->uid;
        if ((r = open_log(log, &f)) == 0)
                r = q->scan ? pod_file_read(&f, 0, &p->parser)
                            : pod_file_read_window(&f, q->since_ns, &q->until_ns, &p->parser);
        if ((r < 0 || !pod_list_continues(&p->list, i)) && cri_parser_flush(&p->parser) < 0)
                return -ENOMEM;
        return note_failure(p, log, r);
}

/* Notes a log that is absent, or that does not reach back to the beginning of the window. */
static void note_gap(const struct pod_reader *p) {
        struct log_local *l = p->local;
        char stamp[LOG_STAMP_SIZE], manifest[LOG_COMPONENT_SIZE + 8];
        int64_t oldest_ns = LOG_FOREVER;

        for (size_t i = 0; i < p->list.n; i++)
                if (*p->list.v[i].uid && p->first_ns[i] != NO_TIME && p->first_ns[i] < oldest_ns)
                        oldest_ns = p->first_ns[i];
        snprintf(manifest, sizeof manifest, "%s.yaml", p->component->name);
        if (oldest_ns == LOG_FOREVER) {
                if (!l->notes.failed &&
                    (l->query.components || root_has_below(l->root, KUBE_MANIFESTS_DIR, manifest)))
                        log_note(&l->notes, false, "%s has no log", p->component->name);
        } else if (oldest_ns > l->query.since_ns)
                log_note(&l->notes, false, "the log of %s begins at %s", p->component->name,
                         log_stamp_local(oldest_ns, stamp));
}

static int read_pod(struct log_local *l, const char *logs_dir, const struct log_component *c) {
        CLEANUP(pod_reader_done)
        struct pod_reader p = { .local = l,
                                .component = c,
                                .parser = { .on_line = on_line, .userdata = &p } };
        int r = pod_list_load(l->root, logs_dir, c->name, &p.list, &l->notes);
        bool in_order;

        if (r < 0 || !(p.first_ns = calloc(p.list.n + 1, sizeof *p.first_ns)))
                return -ENOMEM;
        for (size_t i = 0; i < p.list.n && r == 0; i++)
                r = read_first_time(&p, i);
        if (r == 0 && !l->started)
                note_gap(&p);
        in_order = files_in_order(&p);
        for (size_t i = 0; i < p.list.n && r == 0; i++)
                r = read_file(&p, i, in_order);
        return r;
}

int log_read_pods(struct log_local *l) {
        char logs_dir[PATH_MAX];
        int r = 0;

        pod_logs_dir(l->root, logs_dir);
        for (const struct log_component *c = log_components; c->name && r == 0; c++)
                if (c->kind == LOG_OF_POD && log_components_have(l->query.components, c))
                        r = read_pod(l, logs_dir, c);
        return r;
}
