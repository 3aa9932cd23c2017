/* The protocol between `triarch logs` or `triarch report --all` and another master, over TLS (tls.h). Pure.
 *
 * A frame is one byte for its type, four bytes for the length of its payload (big-endian), and the payload.
 * The client sends one REQUEST. The server sends HELLO, then LINE, NOTE and ITEM frames, and last END or
 * ERROR. A later release may add fields to the JSON objects, and frame types, which the client skips.
 *
 *   REQUEST  {"type": "logs", "sinceNs", "untilNs", "components": [NAME], "grep": HEX, "scan"}
 *            {"type": "report", "lines"}
 *            {"type": "move"}
 *   HELLO    the server's wall clock (8 bytes, nanoseconds)
 *   LINE     the time (8 bytes), the component, NUL, the text. Lines are in time order
 *   NOTE     one byte that is 1 if a log could not be read, and a sentence
 *   ITEM     the name of a file in the report, NUL, its content
 *   MOVE     the journal of `triarch cluster readdress`, if there is one
 *   END      nothing; for a report, the number of items that could not be collected (8 bytes)
 *   ERROR    a sentence */
#ifndef AGENT_LOGS_WIRE_H
#define AGENT_LOGS_WIRE_H

#include "agent/diagnostics/logs/query.h"

enum log_frame_type {
        LOG_FRAME_REQUEST = 'Q',
        LOG_FRAME_HELLO = 'H',
        LOG_FRAME_LINE = 'L',
        LOG_FRAME_NOTE = 'N',
        LOG_FRAME_ITEM = 'I',
        LOG_FRAME_MOVE = 'M',
        LOG_FRAME_END = 'E',
        LOG_FRAME_ERROR = 'X',
};
enum {
        LOG_HEADER = 5,
        LOG_NUMBER = 8,
        LOG_REQUEST_MAX = 8192,
        LOG_FRAME_MAX = 128 << 20,
        LOG_REPORT_LINES_MAX = 100000
};

struct log_frame {
        int type;
        const char *data;
        size_t size;
};

struct log_request {
        unsigned report_lines; /* asks for a report with this many lines of each log; 0: asks for the query */
        struct log_query query;
        bool move; /* asks for READDRESS_JOURNAL instead */
};

/* Write one frame. The caller checks the stream for errors. */
void log_put_frame(FILE *out, enum log_frame_type type, const void *head, size_t head_size, const void *data,
                   size_t size);
void log_put_number(FILE *out, enum log_frame_type type, int64_t number);
void log_put_line(FILE *out, const struct log_line *line);
int log_put_request(FILE *out, const struct log_request *request); /* returns 0 or -ENOMEM */

/* Reads a frame's type and size from its header. */
struct log_frame log_get_header(const uint8_t header[LOG_HEADER]);
/* These parse a payload, and return 0 or -EBADMSG. The results point into the frame. */
int log_get_number(const struct log_frame *f, int64_t *ret);
int log_get_line(const struct log_frame *f, struct log_line *ret);
/* Also rejects a name that could leave the directory into which the report is extracted. */
int log_get_item(const struct log_frame *f, const char **ret_name, const char **ret_data, size_t *ret_size);
/* Parses a request. A component that this release does not know gets a note. Returns -EPROTO if it knows none
 * of the components, or not the request's type. */
int log_get_request(const struct log_frame *f, struct log_request *ret, struct log_notes *notes);

#endif
