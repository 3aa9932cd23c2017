/* The logs of several masters as one sequence in time order. Each master filters and sorts its own lines, so
 * only one line of each other master is in memory. Timestamps are not corrected for clock offsets, because an
 * offset may have been different when a line was written. */
#ifndef AGENT_LOGS_MERGE_H
#define AGENT_LOGS_MERGE_H

#include "agent/diagnostics/logs/masters.h"

/* Receives one line. A negative errno stops the merge. */
typedef int (*log_merged_fn)(void *userdata, const struct log_master *master, const struct log_line *line);

/* Passes on the matching lines of all masters in `m`. Adds notes about missing masters, missing parts of
 * logs, and clocks that differ from this machine's. Returns 0, -ENOMEM or the error of on_line. The caller
 * must ignore SIGPIPE. */
int log_merge(const char *root, const struct log_masters *m, const struct log_query *q, log_merged_fn on_line,
              void *userdata, struct log_notes *notes);

#endif
