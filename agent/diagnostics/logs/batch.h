/* A batch of log lines in memory, which puts lines from many files into time order.
 *
 * When the batch is full, it drops its later half and moves the end of its window there. The readers see the
 * new end and stop early, and the next batch continues from it. Memory is therefore bounded for any window,
 * and no reader has to deliver its lines in order. Pure. */
#ifndef AGENT_LOGS_BATCH_H
#define AGENT_LOGS_BATCH_H

#include "agent/diagnostics/logs/query.h"

enum { LOG_BATCH_BYTES = 12 << 20 };

struct log_entry;
struct log_batch { /* set query and limit, and zero the rest */
        struct log_query query;
        size_t limit, bytes;
        struct log_entry **v;
        size_t n, allocated;
        uint64_t added;
};

/* Copies the line if it matches the query. line->component must outlive the batch. A `copy` comes from a kept
 * log, and is dropped if the original is in the batch too. Returns 0 or -ENOMEM. */
int log_batch_add(struct log_batch *b, const struct log_line *line, bool copy);
/* Sorts the lines by time. Lines with equal times stay in the order in which they were added. */
void log_batch_sort(struct log_batch *b);
const struct log_line *log_batch_line(const struct log_batch *b, size_t i);
/* Frees the lines, and keeps query and limit. */
void log_batch_clear(struct log_batch *b);

#endif
