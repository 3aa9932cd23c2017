/* The reports of one or all masters in an archive. Each master collects and scrubs its own items, and sends
 * them through its log server (agent/diagnostics/logs/server.h). */
#ifndef AGENT_REPORT_MASTERS_H
#define AGENT_REPORT_MASTERS_H

#include "agent/diagnostics/logs/masters.h"
#include "agent/diagnostics/report/archive.h"
#include "agent/diagnostics/report/collect.h"

/* Adds this machine's items to the top of the archive, and counts them in *w. */
[[nodiscard]] int report_this_machine(struct report_writer *w, struct archive_file *archive, struct error *e);
/* Adds a directory for each master in `m`, and counts all items in *w. A master that is missing gets a note.
 * All notes are also in errors.txt. The caller must ignore SIGPIPE. */
[[nodiscard]] int report_masters(struct report_writer *w, const struct log_masters *m,
                                 struct archive_file *archive, struct log_notes *notes, struct error *e);
/* The log server's log_report_fn. */
[[nodiscard]] int report_send(const char *root, unsigned lines, FILE *out, struct error *e);

#endif
