/* What a report for support holds: each piece is collected alone, so that what is broken keeps nothing else
 * out, and goes through scrub() whatever it is. Private keys, the key of the virtual address and the tokens
 * are never opened; of every file there is its name, owner, mode, size and time. Two nets, for a log line or
 * an operator's file can have anything in it. */
#ifndef AGENT_REPORT_COLLECT_H
#define AGENT_REPORT_COLLECT_H

#include "agent/report/archive.h"

struct report_writer {
        struct archive_file *archive;
        const char *root;                      /* "" or DIR: then only what is on its disk */
        const char *socket_path, *config_file; /* the latter says where etcd is */
        unsigned journal_lines;                /* of each unit, the last */
        unsigned n_pieces, n_missing;
        char *missing; /* why pieces are not there: one line each; owned */
        size_t missing_size;
        FILE *missing_stream;
};

/* Collects everything into the archive; what cannot be had is a line in errors.txt. Fails only when the
 * archive itself does. */
int report_collect(struct report_writer *s, struct error *e);

/* One piece, scrubbed; for the collectors. */
int report_add(struct report_writer *s, const char *name, const char *text, size_t size, struct error *e);
void report_missing(struct report_writer *s, const char *name, const char *fmt, ...) PRINTF_LIKE(3, 4);
int report_journal(struct report_writer *s, struct error *e);
int report_network(struct report_writer *s, struct error *e);

#endif
