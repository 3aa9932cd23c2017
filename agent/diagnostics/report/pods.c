/* The most recent lines of each container of the static pods, and of the logs that rollbacks kept. */
#include "agent/base/common/scrub.h"
#include "agent/diagnostics/logs/pod_file.h"
#include "agent/diagnostics/logs/pod_list.h"
#include "agent/diagnostics/logs/stamp.h"
#include "agent/diagnostics/logs/text.h"
#include "agent/diagnostics/report/collect.h"
#include <errno.h>

enum { BYTES_PER_LINE = 1024, TAIL_LEAST = 1 << 20, TAIL_MOST = 16 << 20 };

/* The texts are scrubbed together and without their timestamps, because a secret can span several lines. */
struct tail {
        FILE *stream;
        char *texts; /* one line each */
        size_t size, n;
        int64_t *times_ns;
        bool in_object; /* the previous line was cut, or is unknown */
};

static void tail_done(struct tail *t) {
        fclosep(&t->stream);
        free(t->texts);
        free(t->times_ns);
}

/* Returns the length of a line without the API objects that follow in an audit event or at high verbosity.
 * They can be Secrets, whose data has no recognizable form. */
static size_t without_objects(const struct log_line *line) {
        static const char *const marks[] = { "\"requestObject\"", "\"responseObject\"", "Request Body",
                                             "Response Body" };
        size_t size = line->size;

        for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
                const char *at = memmem(line->text, size, marks[i], strlen(marks[i]));

                size = at ? (size_t)(at - line->text) : size;
        }
        return size;
}

/* Tells whether the line continues such an object: klog prints a body as an indented or hexadecimal dump. */
static bool continues_object(const struct log_line *line) {
        return line->size > 0 &&
               (*line->text == '\t' || (line->size > 10 && !memcmp(line->text + 8, "  ", 2)));
}

static int on_line(void *userdata, const struct log_line *line) {
        struct tail *t = userdata;
        size_t size = t->in_object && continues_object(line) ? 0 : without_objects(line);

        if (t->n % 1024 == 0 && !ARRAY_RESIZE(t->times_ns, t->n + 1024))
                return -ENOMEM;
        t->times_ns[t->n++] = line->time_ns;
        t->in_object = size < line->size;
        fwrite(line->text, 1, size, t->stream);
        fputs(t->in_object ? SCRUB_MARK "\n" : "\n", t->stream);
        return 0;
}

/* Prints the last `lines` lines of the tail, without secrets. */
static int print_tail(FILE *out, const struct tail *t, size_t lines) {
        CLEANUP(freep) char *clean = NULL;
        const char *s = t->texts, *end = s + t->size;
        size_t i = 0, size;

        for (; i + lines < t->n; i++)
                s = (const char *)memchr(s, '\n', (size_t)(end - s)) + 1;
        if (scrub_lines(s, (size_t)(end - s), &clean, &size) < 0)
                return -ENOMEM;
        for (s = clean, end = clean + size; i < t->n && s < end; i++) {
                const char *next = memchr(s, '\n', (size_t)(end - s));
                char stamp[LOG_STAMP_SIZE];

                fprintf(out, "%s ", log_stamp_utc(t->times_ns[i], stamp));
                log_text_print(out, s, (size_t)((next ? next : end) - s));
                fputc('\n', out);
                s = next ? next + 1 : end;
        }
        return 0;
}

/* A line that spans a rotation goes into the later file. Its second half alone could not be scrubbed. */
static int read_tail(const struct pod_list *list, size_t i, unsigned lines, struct cri_parser *p) {
        CLEANUP(pod_file_close) struct pod_file f = POD_FILE_INIT;
        off_t bytes = TAIL_LEAST + (off_t)lines * BYTES_PER_LINE;
        int r = pod_file_open(list->v[i].path, &f);

        if (r == 0)
                r = pod_file_read(&f, pod_file_tail(&f, bytes < TAIL_MOST ? bytes : TAIL_MOST), p);
        return (r < 0 || !pod_list_continues(list, i)) && cri_parser_flush(p) < 0 ? -ENOMEM : r;
}

static int tail_text(const struct pod_list *list, size_t i, unsigned lines, struct cri_parser *p, char **ret,
                     size_t *ret_size) {
        CLEANUP(tail_done) struct tail t = { .in_object = true };
        CLEANUP(fclosep) FILE *out = open_memstream(ret, ret_size);
        int r;

        if (!out || !(t.stream = open_memstream(&t.texts, &t.size)))
                return -ENOMEM;
        p->userdata = &t;
        r = read_tail(list, i, lines, p);
        p->userdata = NULL;
        if (r < 0)
                return r;
        return fflush(t.stream) == 0 ? print_tail(out, &t, lines) : -ENOMEM;
}

static int add_log(struct report_writer *w, const char *pod, const struct pod_list *list, size_t i,
                   struct cri_parser *p, struct error *e) {
        const struct pod_log *log = &list->v[i];
        CLEANUP(freep) char *text = NULL;
        char name[400];
        size_t size = 0;
        int r;

        snprintf(name, sizeof name, "pods/%s/%s/%.100s", pod, *log->uid ? log->uid : "rolled-back",
                 log->name);
        if ((r = tail_text(list, i, w->journal_lines, p, &text, &size)) == 0)
                return report_put(w, name, text, size, e);
        report_missing(w, name, "%s", strerror(-r));
        return 0;
}

static int add_pod(struct report_writer *w, const char *logs_dir, const char *pod, struct error *e) {
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        CLEANUP(pod_list_done) struct pod_list list = { 0 };
        CLEANUP(cri_parser_done) struct cri_parser parser = { .on_line = on_line };
        char name[LOG_COMPONENT_SIZE + 8];
        int r = pod_list_load(w->root, logs_dir, pod, &list, &notes) < 0 ? error_memory(e) : 0;

        snprintf(name, sizeof name, "pods/%s", pod);
        if (notes.n > 0 || list.n == 0)
                report_missing(w, name, "%s", notes.n > 0 ? *notes.v : "this pod has no log on this machine");
        for (size_t i = 0; i < list.n && r == 0; i++)
                if (!strstr(list.v[i].name, ".gz")) /* the newest rotated file is not compressed */
                        r = add_log(w, pod, &list, i, &parser, e);
        return r;
}

int report_pods(struct report_writer *w, struct error *e) {
        char logs_dir[PATH_MAX];
        int r = 0;

        pod_logs_dir(w->root, logs_dir);
        for (const struct log_component *c = log_components; c->name && r == 0; c++)
                if (c->kind == LOG_OF_POD)
                        r = add_pod(w, logs_dir, c->name, e);
        return r;
}
