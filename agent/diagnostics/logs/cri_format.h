/* The parser for container logs in the CRI format: "TIME stdout|stderr F|P TEXT" on each line, where P marks
 * a part of a longer line. Pure.
 *
 * The parts of a line are joined, separately for each stream, and get the time of the first part. Text beyond
 * LOG_TEXT_MAX is replaced with its length. A line in another format is passed on as it is, with the time of
 * the line before it. The zero bytes that a power loss leaves in a file are skipped. */
#ifndef AGENT_LOGS_CRI_FORMAT_H
#define AGENT_LOGS_CRI_FORMAT_H

#include "agent/diagnostics/logs/query.h"

/* Receives one line, whose component is NULL. A negative errno stops the parser. */
typedef int (*log_line_fn)(void *userdata, const struct log_line *line);

struct cri_text { /* a line that is not complete yet */
        char *v;
        size_t size, dropped;
        int64_t time_ns;
        bool begun;
};

struct cri_parser { /* set on_line and userdata, and zero the rest */
        log_line_fn on_line;
        void *userdata;
        bool timed;                 /* a timestamp has been seen */
        int64_t time_ns;            /* the most recent one */
        struct cri_text streams[3]; /* stdout, stderr, and lines in another format */
        struct cri_text *open;      /* the stream of a file line whose end has not been seen, or NULL */
        bool open_is_part;
};

/* Parses the next bytes of a file, and sets *ret_used. The caller passes the unused rest again, followed by
 * more bytes. With `force`, which is for a full buffer and for the end of the file, at least one byte is
 * used. */
int cri_parser_feed(struct cri_parser *p, const char *data, size_t size, bool force, size_t *ret_used);
/* Tells whether a line waits for its next part. */
bool cri_parser_has_part(const struct cri_parser *p);
/* Passes on the incomplete lines. The parser can then read an unrelated file. */
int cri_parser_flush(struct cri_parser *p);
void cri_parser_done(struct cri_parser *p);

#endif
