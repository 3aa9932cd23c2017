/* A query for log lines, the lines that it returns, and the notes about what is missing from them. Times are
 * nanoseconds since 1970, by the clock of the machine that wrote the line. */
#ifndef AGENT_LOGS_QUERY_H
#define AGENT_LOGS_QUERY_H

#include "agent/diagnostics/logs/components.h"

constexpr int64_t LOG_SECOND = 1000000000;
/* In the year 2262; a tolerance can be added to it. */
constexpr int64_t LOG_FOREVER = INT64_MAX - 86400 * LOG_SECOND;

enum { LOG_GREP_MAX = 1000, LOG_TEXT_MAX = 256 * 1024 };

struct log_query {
        int64_t since_ns, until_ns;  /* since_ns <= time < until_ns */
        uint64_t components;         /* see log_components_have() */
        char grep[LOG_GREP_MAX + 1]; /* a literal text, or "". Case is ignored unless it has a capital */
        bool scan;                   /* read every file completely instead of seeking */
};

struct log_line {
        int64_t time_ns;
        const char *component;
        const char *text; /* any bytes, without the line break; not NUL-terminated */
        size_t size;
};

struct log_notes {
        char **v; /* one sentence each */
        size_t n;
        bool failed; /* a log exists or may exist, but was not read */
};
/* Adds a note, unless it is a repetition or there are too many. `failed` is recorded in any case. */
void log_note(struct log_notes *notes, bool failed, const char *fmt, ...) PRINTF_LIKE(3, 4);
void log_notes_done(struct log_notes *notes);

/* Tells whether the text contains q->grep. */
bool log_query_finds(const struct log_query *q, const char *text, size_t size);
/* Returns the wall clock. */
int64_t log_now_ns(void);

#endif
