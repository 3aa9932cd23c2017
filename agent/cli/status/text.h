/* Text output of the agent's report. Fields that are missing from a report are omitted. */
#ifndef AGENT_CLI_STATUS_TEXT_H
#define AGENT_CLI_STATUS_TEXT_H

#include "agent/failover/health/verdict.h"
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

struct status_options {
        bool verbose; /* also print protocol details, passing checks and the history */
        bool external_etcd;
        const char *retired;     /* why this master is retired, or NULL */
        const char *lock_holder; /* as in struct status_cluster */
        bool lock_halted;
        bool address_changed, no_etcd_data; /* on this master */
};

/* The exit statuses of `triarch status --check`, which are those of a Nagios plugin. */
enum status_check {
        STATUS_CHECK_HEALTHY,
        STATUS_CHECK_DEGRADED,
        STATUS_CHECK_UNAVAILABLE,
        STATUS_CHECK_UNKNOWN
};
/* Computes the verdict that status_text() prints, and classifies it. */
enum status_check status_check(const json_t *report, const struct status_options *options,
                               struct status_verdict *ret);

/* Prints the verdict, the table of masters, and whatever else needs attention. `report` is the object that
 * `triarch status -o json` prints. If it is NULL, the agent is not running, and only the verdict is
 * printed. */
void status_text(FILE *f, const json_t *report, const struct status_options *options);
/* Prints only the part about the VIP and its members or peers, in full detail. */
void status_text_vip(FILE *f, const json_t *report);

#endif
