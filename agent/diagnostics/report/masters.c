#include "agent/diagnostics/report/masters.h"
#include "agent/base/common/paths.h"
#include "agent/diagnostics/logs/remote.h"

struct directory {
        struct archive_file *archive;
        const char *name; /* "" for the top */
};

static int put_in_archive(void *userdata, const char *name, const char *data, size_t size, struct error *e) {
        const struct directory *d = userdata;
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s%s%s", d->name, *d->name ? "/" : "", name);
        return archive_file_add(d->archive, path, data, size, time(NULL), e);
}

static int collect_local(struct report_writer *total, struct directory *d, struct error *e) {
        struct report_writer w = *total;
        int r;

        w.put = put_in_archive, w.userdata = d, w.n_pieces = w.n_missing = 0;
        r = report_collect(&w, e);
        total->n_pieces += w.n_pieces;
        total->n_missing += w.n_missing;
        return r;
}

int report_this_machine(struct report_writer *w, struct archive_file *archive, struct error *e) {
        return collect_local(w, &(struct directory){ archive, "" }, e);
}

/* Fails only if the archive cannot be written. Other failures are in remote->failure. */
static int collect_remote(struct report_writer *total, struct log_remote *remote, struct directory *d,
                          struct error *e) {
        struct log_frame f = { 0 };
        const char *name, *data;
        int64_t missing;
        size_t size;
        int r = 0;

        while (r == 0 && remote->open && log_remote_next(remote, &f) > 0) {
                if (f.type != LOG_FRAME_ITEM)
                        continue;
                if (log_get_item(&f, &name, &data, &size) < 0)
                        log_remote_reject(remote);
                else if ((r = put_in_archive(d, name, data, size, e)) == 0)
                        total->n_pieces++;
        }
        if (!*remote->failure.message && f.type == LOG_FRAME_END && log_get_number(&f, &missing) == 0)
                total->n_missing += (unsigned)missing;
        return r;
}

static int add_notes(struct archive_file *archive, const struct log_notes *notes, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        for (size_t i = 0; f && i < notes->n; i++)
                fprintf(f, "%s\n", notes->v[i]);
        if (!f || fclose(f) != 0)
                return error_memory(e);
        return archive_file_add(archive, "errors.txt", text, size, time(NULL), e);
}

int report_masters(struct report_writer *w, const struct log_masters *m, struct archive_file *archive,
                   struct log_notes *notes, struct error *e) {
        CLEANUP(freep) struct log_remote *remotes = calloc(m->n, sizeof *remotes);
        int r = 0;

        if (!remotes)
                return error_memory(e);
        log_remotes_open(w->root, m, &(struct log_request){ .report_lines = w->journal_lines }, remotes);
        for (size_t i = 0; i < m->n && r == 0; i++) /* first, while the other masters collect theirs */
                if (m->v[i].local)
                        r = collect_local(w, &(struct directory){ archive, m->v[i].name }, e);
        for (size_t i = 0; i < m->n; i++) {
                unsigned before = w->n_pieces;

                if (r == 0)
                        r = collect_remote(w, &remotes[i], &(struct directory){ archive, m->v[i].name }, e);
                if (*remotes[i].failure.message)
                        log_note(notes, true, "the report of %s is %s: %s", m->v[i].name,
                                 w->n_pieces > before ? "incomplete" : "missing", remotes[i].failure.message);
                log_remote_close(&remotes[i]);
        }
        return r < 0 || notes->n == 0 ? r : add_notes(archive, notes, e);
}

static int put_in_stream(void *userdata, const char *name, const char *data, size_t size, struct error *e) {
        FILE *out = userdata;

        log_put_frame(out, LOG_FRAME_ITEM, name, strlen(name) + 1, data, size);
        return ferror(out) ? error_set(e, EXIT_FAILED, "the peer closed the connection") : 0;
}

int report_send(const char *root, unsigned lines, FILE *out, struct error *e) {
        struct report_writer w = { .put = put_in_stream,
                                   .userdata = out,
                                   .root = root,
                                   .socket_path = TRIARCH_SOCKET,
                                   .config_file = TRIARCH_CONFIG_FILE,
                                   .journal_lines = lines };
        int r = report_collect(&w, e);

        return r < 0 ? r : (int)w.n_missing;
}
