/* The text for the "services" object of the agent's report, which is null without a pool. */
#ifndef AGENT_CLI_STATUS_SERVICES_H
#define AGENT_CLI_STATUS_SERVICES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Prints the table of `triarch services`, followed by the problems. */
void status_services_table(FILE *f, const json_t *services);
/* Prints the section of `triarch status`: the assigned addresses, or all of them, and the problems. */
void status_services_text(FILE *f, const json_t *services, bool all);

#endif
