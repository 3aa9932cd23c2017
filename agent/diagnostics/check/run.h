/* The procedure of `triarch check`: wait for the add-ons, start a server pod on each chosen node, then the
 * pods that probe them, collect the readings, and delete everything. Shortly after the local API server has
 * started, it is repeated for as long as the add-ons miss the new Service. Blocking. */
#ifndef AGENT_CHECK_RUN_H
#define AGENT_CHECK_RUN_H

#include "agent/diagnostics/check/survey.h"
#include <signal.h>

struct check_options {
        const char *nodes, *image; /* may be NULL */
        unsigned start_timeout_s, addon_timeout_s;
        bool quiet;                        /* no progress on standard error */
        const volatile sig_atomic_t *stop; /* a signal handler sets it */
};

/* Fills a zeroed survey whose `config` is set. The cluster's faults are in the survey and are not errors,
 * unless the API server or an admission webhook fails. Returns -EINTR after *stop was set. A failed deletion
 * prints a warning. */
[[nodiscard]] int check_run(struct check_survey *s, const struct check_options *options, struct error *e);

#endif
