/* Text output of the agent's report. Fields that are missing from a report are omitted. */
#ifndef AGENT_CLI_STATUS_TEXT_H
#define AGENT_CLI_STATUS_TEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

struct status_options {
        bool verbose; /* also print protocol details, passing checks and the history */
        bool external_etcd;
        const char *retired;     /* why this master is retired, or NULL */
        const char *lock_holder; /* as in struct status_cluster */
        bool lock_halted;
};

/* Prints the verdict, the table of masters, and whatever else needs attention. `report` is the object that
 * `triarch status -o json` prints. If it is NULL, the agent is not running, and only the verdict is
 * printed. */
void status_text(FILE *f, const json_t *report, const struct status_options *options);
/* Prints only the part about the VIP and its members or peers, in full detail. */
void status_text_vip(FILE *f, const json_t *report);

#endif
