/* The part of `triarch status` about nodes that are unreachable or not ready. `report` is the object that
 * `triarch status -o json` prints. */
#ifndef AGENT_CLI_STATUS_NODES_H
#define AGENT_CLI_STATUS_NODES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Writes the sentence for the verdict, or "". */
void status_nodes_warning(const json_t *report, char *out, size_t size);
void status_nodes_text(FILE *f, const json_t *report, bool verbose);

#endif
