/* The relation between components and entries of the systemd journal. */
#ifndef AGENT_LOGS_JOURNAL_MATCH_H
#define AGENT_LOGS_JOURNAL_MATCH_H

#include "agent/diagnostics/logs/components.h"
#include <systemd/sd-journal.h>

/* Adds the component's entries to those that `j` selects: a unit's own output, and systemd's messages about
 * it, such as an exit status or an OOM kill. Returns 0 or a negative errno. */
int log_journal_match(sd_journal *j, const struct log_component *c);
/* Returns the component of the current entry, or NULL. */
const struct log_component *log_journal_component(sd_journal *j);
/* Gets a field of the current entry, which is valid until the next call. Returns NULL if it is absent. */
const char *log_journal_field(sd_journal *j, const char *name, size_t *ret_size);

#endif
