/* The text of `triarch status`, and the parts of it that other commands print. A report must have been read
 * with STATUS_SANITIZED. */
#ifndef AGENT_CLI_STATUS_TEXT_H
#define AGENT_CLI_STATUS_TEXT_H

#include "agent/cli/status/findings.h"

/* Prints the verdict, the table of masters, and whatever else needs attention. Without a report, prints only
 * the verdict. */
void status_text(FILE *f, const struct status *s);
/* Prints only the part about the VIP and its members or peers, in full detail. */
void status_text_vip(FILE *f, const struct status_report *r);
/* Prints the table of `triarch services`, followed by the problems. */
void status_services_table(FILE *f, const struct status_services *services);
/* Prints the line about etcd's NOSPACE alarm. `why` may be "". */
void status_nospace_text(FILE *f, const char *why);
void status_snapshot_text(FILE *f, const struct status_snapshot *snapshot);

#endif
