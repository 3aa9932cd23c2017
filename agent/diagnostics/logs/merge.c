#include "agent/diagnostics/logs/merge.h"
#include "agent/diagnostics/logs/local.h"
#include "agent/diagnostics/logs/remote.h"
#include <errno.h>

constexpr int64_t NOTABLE_OFFSET_NS = LOG_SECOND / 10;

struct source {
        struct log_line line;
        bool has_line, had_line;
        struct log_notes notes; /* of another master */
};

struct merge {
        const struct log_masters *masters;
        struct log_local local;
        struct log_remote remotes[LOG_MAX_MASTERS];
        struct source sources[LOG_MAX_MASTERS];
};

static void merge_free(struct merge *x) {
        log_local_done(&x->local);
        for (size_t i = 0; i < x->masters->n; i++) {
                log_remote_close(&x->remotes[i]);
                log_notes_done(&x->sources[i].notes);
        }
        free(x);
}
DEFINE_CLEANUP(struct merge *, merge_free)

static bool next_remote(struct log_remote *r, struct source *s) {
        struct log_frame f;

        while (r->open && log_remote_next(r, &f) > 0) {
                if (f.type == LOG_FRAME_LINE)
                        return log_get_line(&f, &s->line) == 0 || log_remote_reject(r) == 0;
                if (f.type == LOG_FRAME_NOTE && f.size > 0)
                        log_note(&s->notes, *f.data == 1, "%.*s", (int)f.size - 1, f.data + 1);
        }
        return false;
}

static int advance(struct merge *x, size_t i) {
        struct source *s = &x->sources[i];
        int r = x->masters->v[i].local ? log_local_next(&x->local, &s->line) : next_remote(&x->remotes[i], s);

        s->has_line = r > 0;
        s->had_line |= s->has_line;
        return r < 0 ? r : 0;
}

/* Returns the index of the source with the earliest line, or the number of masters after the last line. */
static size_t earliest(const struct merge *x) {
        size_t n = x->masters->n, best = n;

        for (size_t i = 0; i < n; i++)
                if (x->sources[i].has_line &&
                    (best == n || x->sources[i].line.time_ns < x->sources[best].line.time_ns))
                        best = i;
        return best;
}

static void collect_notes(const struct merge *x, size_t i, struct log_notes *notes) {
        const struct log_master *m = &x->masters->v[i];
        const struct log_notes *own = m->local ? &x->local.notes : &x->sources[i].notes;
        const struct log_remote *r = &x->remotes[i];

        notes->failed |= own->failed;
        for (size_t k = 0; k < own->n; k++)
                log_note(notes, false, "%s: %s", m->name, own->v[k]);
        if (llabs(r->offset_ns) > NOTABLE_OFFSET_NS + r->offset_error_ns)
                log_note(notes, false,
                         "%s: its clock is %.1f s %s this machine's. Its lines are selected and sorted by "
                         "its own clock",
                         m->name, (double)llabs(r->offset_ns) / LOG_SECOND,
                         r->offset_ns > 0 ? "ahead of" : "behind");
}

int log_merge(const char *root, const struct log_masters *m, const struct log_query *q, log_merged_fn on_line,
              void *userdata, struct log_notes *notes) {
        CLEANUP(merge_freep) struct merge *x = calloc(1, sizeof *x);
        int r = 0;

        if (!x)
                return -ENOMEM;
        x->masters = m;
        log_local_init(&x->local, root, q);
        log_remotes_open(root, m, &(struct log_request){ .query = *q }, x->remotes);
        for (size_t i = 0; i < m->n && r == 0; i++)
                r = advance(x, i);
        for (size_t i; r == 0 && (i = earliest(x)) < m->n;)
                if ((r = on_line(userdata, &m->v[i], &x->sources[i].line)) == 0)
                        r = advance(x, i);
        for (size_t i = 0; i < m->n; i++)
                collect_notes(x, i, notes);
        for (size_t i = 0; i < m->n; i++) /* last, where the operator sees them */
                if (*x->remotes[i].failure.message)
                        log_note(notes, true, "the logs of %s are %s: %s", m->v[i].name,
                                 x->sources[i].had_line ? "incomplete" : "missing",
                                 x->remotes[i].failure.message);
        return r;
}
