/* The collector of the support report. Each item is collected independently, so one failure does not
 * affect the other items.
 *
 * Secrets are protected in two ways. Private keys, the VIP key and tokens are never opened; the report
 * lists only the name, owner, mode, size and modification time of such files. In addition, every item
 * passes through scrub(), because a log line or an operator's file can contain anything. */
#ifndef AGENT_REPORT_COLLECT_H
#define AGENT_REPORT_COLLECT_H

#include "agent/base/common/error.h"

struct report_writer {
        /* Stores one item, whose secrets have been removed. */
        int (*put)(void *userdata, const char *name, const char *data, size_t size, struct error *e);
        void *userdata;
        const char *root;                      /* "", or a directory: collect only files below it */
        const char *socket_path, *config_file; /* config_file gives the etcd endpoints */
        unsigned journal_lines;                /* number of most recent lines per unit or container */
        unsigned n_pieces, n_missing;
        char *missing; /* one line per missing item, with the reason; only during report_collect() */
        size_t missing_size;
        FILE *missing_stream;
};

/* Collects all items. An item that cannot be collected gets a line in errors.txt. Fails only if `put` fails.
 */
[[nodiscard]] int report_collect(struct report_writer *w, struct error *e);

/* Scrubs one item and stores it. Used by the collectors. */
[[nodiscard]] int report_add(struct report_writer *w, const char *name, const char *text, size_t size,
                             struct error *e);
/* Stores an item that the collector has scrubbed itself. */
[[nodiscard]] int report_put(struct report_writer *w, const char *name, const char *clean, size_t size,
                             struct error *e);
void report_missing(struct report_writer *w, const char *name, const char *fmt, ...) PRINTF_LIKE(3, 4);
[[nodiscard]] int report_journal(struct report_writer *w, struct error *e);
[[nodiscard]] int report_pods(struct report_writer *w, struct error *e);
[[nodiscard]] int report_network(struct report_writer *w, struct error *e);

#endif
