/* The summary of the rollout in progress, or of the last one, that several commands print. */
#ifndef AGENT_CLI_CHANGE_SUMMARY_H
#define AGENT_CLI_CHANGE_SUMMARY_H

#include "agent/lifecycle/node/workers/record.h"
#include "agent/lifecycle/rollout/control/rollout_status.h"

struct change_summary {
        bool known; /* false: the record is missing or unreadable, and all other fields are zero */
        bool running, halted, failed;
        bool rolling_back;
        bool irreversible;        /* etcd can no longer be rolled back */
        int64_t current, desired; /* generations */
        char *failed_on, *why;    /* owned */
        struct step_progress progress;
        struct workers_record workers; /* owned; zero if there is none */
};
void change_summary_done(struct change_summary *summary);

/* Fills *ret for a master's configuration. Returns the same status as rollout_status_json() formats it, or
 * JSON null. */
json_t *change_summary_load(const struct config *own, struct change_summary *ret);
/* Starts each line with `label`. Prints nothing unless the summary is known. */
void change_summary_print(FILE *f, const char *label, const struct change_summary *summary);
/* Prints the summary of s->record on standard output. */
void change_summary_show(const struct session *s, const char *label);

#endif
