/* A ring buffer of recent events and their reasons. The newest event overwrites the oldest. It does not
 * allocate memory. */
#ifndef AGENT_STATUS_HISTORY_H
#define AGENT_STATUS_HISTORY_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

enum { HISTORY_SIZE = 64, HISTORY_REASON = 256, HISTORY_WORD = 16 };

struct history_event {
        struct timespec wall;                      /* CLOCK_REALTIME, for display */
        char what[HISTORY_WORD];                   /* "state", "class", "link", "notice", "agent" */
        char from[HISTORY_WORD], to[HISTORY_WORD]; /* "" if not applicable */
        char reason[HISTORY_REASON];
};
struct history {
        struct history_event v[HISTORY_SIZE];
        uint64_t n; /* total number of events added */
};

void history_add(struct history *h, struct timespec wall, const char *what, const char *from, const char *to,
                 const char *reason);
size_t history_count(const struct history *h);
/* Returns event i, where 0 is the oldest one that is still stored. */
const struct history_event *history_at(const struct history *h, size_t i);

#endif
