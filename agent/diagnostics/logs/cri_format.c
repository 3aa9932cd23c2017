#include "agent/diagnostics/logs/cri_format.h"
#include "agent/diagnostics/logs/stamp.h"
#include <errno.h>

enum { STDOUT, STDERR, FOREIGN, STREAM_SIZE = sizeof " stdout " - 1, MARK_SIZE = 48 };

static int append(struct cri_text *t, const char *data, size_t size) {
        size_t n = size < LOG_TEXT_MAX - t->size ? size : LOG_TEXT_MAX - t->size;

        if (!t->v && !(t->v = malloc(LOG_TEXT_MAX + MARK_SIZE)))
                return -ENOMEM;
        memcpy(t->v + t->size, data, n);
        t->size += n;
        t->dropped += size - n;
        return 0;
}

static int complete(struct cri_parser *p, struct cri_text *t) {
        struct log_line line = { .time_ns = t->time_ns, .text = t->v, .size = t->size };

        if (t->dropped)
                line.size += (size_t)snprintf(t->v + t->size, MARK_SIZE, " [%zu more bytes]", t->dropped);
        *t = (struct cri_text){ .v = t->v };
        return p->on_line(p->userdata, &line);
}

/* Parses the prefix of a line, selects its stream, and returns the prefix's length. */
static size_t open_line(struct cri_parser *p, const char *s, size_t size) {
        int64_t time_ns;
        size_t at = log_stamp_parse(s, size, &time_ns);
        const char *blank;

        if (at == 0 || size - at <= STREAM_SIZE ||
            (memcmp(s + at, " stdout ", STREAM_SIZE) != 0 && memcmp(s + at, " stderr ", STREAM_SIZE) != 0)) {
                p->open = &p->streams[FOREIGN];
                p->open_is_part = false;
                return 0;
        }
        p->timed = true;
        p->time_ns = time_ns;
        p->open = &p->streams[s[at + strlen(" std")] == 'o' ? STDOUT : STDERR];
        at += STREAM_SIZE;
        p->open_is_part = s[at] == 'P';
        blank = memchr(s + at, ' ', size - at); /* further tags may follow, after colons */
        return blank ? (size_t)(blank + 1 - s) : size;
}

/* Handles a line of the file, or a piece of one that is longer than the caller's buffer. */
static int piece(struct cri_parser *p, const char *s, size_t size, bool ends) {
        struct cri_text *t;
        int r;

        if (!p->open) {
                size_t prefix;

                for (; size > 0 && *s == '\0'; size--)
                        s++;
                if (size == 0)
                        return 0;
                prefix = open_line(p, s, size);
                s += prefix, size -= prefix;
        }
        t = p->open;
        if (ends)
                p->open = NULL;
        if (!p->timed)
                return 0;
        if (!t->begun && ends && !p->open_is_part && size <= LOG_TEXT_MAX) /* the usual case: no copy */
                return p->on_line(p->userdata, &(struct log_line){ p->time_ns, NULL, s, size });
        if (!t->begun)
                t->time_ns = p->time_ns;
        t->begun = true;
        if ((r = append(t, s, size)) < 0)
                return r;
        return ends && !p->open_is_part ? complete(p, t) : 0;
}

int cri_parser_feed(struct cri_parser *p, const char *data, size_t size, bool force, size_t *ret_used) {
        size_t at = 0;
        int r = 0;

        for (const char *end; r >= 0 && (end = memchr(data + at, '\n', size - at));) {
                r = piece(p, data + at, (size_t)(end - data) - at, true);
                at = (size_t)(end - data) + 1;
        }
        while (!p->open && at < size && data[at] == '\0')
                at++;
        if (r >= 0 && force && at == 0 && size > 0) {
                r = piece(p, data, size, false);
                at = size;
        }
        *ret_used = at;
        return r;
}

bool cri_parser_has_part(const struct cri_parser *p) {
        return p->streams[STDOUT].begun || p->streams[STDERR].begun;
}

int cri_parser_flush(struct cri_parser *p) {
        int r = 0;

        p->open = NULL;
        p->timed = false;
        for (size_t i = 0; i < ARRAY_SIZE(p->streams) && r >= 0; i++)
                if (p->streams[i].begun)
                        r = complete(p, &p->streams[i]);
        return r;
}

void cri_parser_done(struct cri_parser *p) {
        for (size_t i = 0; i < ARRAY_SIZE(p->streams); i++)
                free(TAKE_PTR(p->streams[i].v));
}
