/* The logs of this machine, or of the tree below `root`, as one sequence in time order. */
#ifndef AGENT_LOGS_LOCAL_H
#define AGENT_LOGS_LOCAL_H

#include "agent/diagnostics/logs/batch.h"

struct log_local {
        const char *root;
        struct log_query query;
        struct log_batch batch;
        size_t next;
        bool started;
        struct log_notes notes; /* complete after the last line */
};

void log_local_init(struct log_local *l, const char *root, const struct log_query *q);
/* Gets the next line, which is valid until the next call. Returns 1, 0 after the last line, or -ENOMEM. */
int log_local_next(struct log_local *l, struct log_line *ret);
void log_local_done(struct log_local *l);

/* The readers, which add the lines of l->batch.query to l->batch. They return 0 or -ENOMEM. */
int log_read_pods(struct log_local *l);
int log_read_journal(struct log_local *l);

#endif
