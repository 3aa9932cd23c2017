#include "agent/diagnostics/logs/local.h"

void log_local_init(struct log_local *l, const char *root, const struct log_query *q) {
        *l = (struct log_local){ .root = root,
                                 .query = *q,
                                 .batch = { .query = *q, .limit = LOG_BATCH_BYTES } };
}

int log_local_next(struct log_local *l, struct log_line *ret) {
        struct log_query *window = &l->batch.query;
        int r;

        while (l->next == l->batch.n) {
                if (l->started && window->until_ns == l->query.until_ns)
                        return 0;
                if (l->started)
                        window->since_ns = window->until_ns, window->until_ns = l->query.until_ns;
                log_batch_clear(&l->batch);
                l->next = 0;
                if ((r = log_read_journal(l)) < 0 || (r = log_read_pods(l)) < 0)
                        return r;
                log_batch_sort(&l->batch);
                l->started = true;
        }
        *ret = *log_batch_line(&l->batch, l->next++);
        return 1;
}

void log_local_done(struct log_local *l) {
        log_batch_clear(&l->batch);
        log_notes_done(&l->notes);
}
