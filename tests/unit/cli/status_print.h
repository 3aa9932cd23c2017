/* The text of `triarch status` for an agent's JSON report. */
#ifndef TESTS_UNIT_CLI_STATUS_PRINT_H
#define TESTS_UNIT_CLI_STATUS_PRINT_H

#include "agent/cli/status/text.h"

/* `s` supplies the findings and the options. */
static inline void print_status(FILE *f, json_t *response, struct status s) {
        CLEANUP(status_report_done) struct status_report report = { 0 };

        if (status_report_read(response, STATUS_SANITIZED, &report, NULL) < 0)
                abort();
        s.report = &report;
        status_text(f, &s);
}

#endif
