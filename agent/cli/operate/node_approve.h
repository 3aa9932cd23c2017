/* `triarch node approve`. */
#ifndef AGENT_CLI_OPERATE_NODE_APPROVE_H
#define AGENT_CLI_OPERATE_NODE_APPROVE_H

#include "agent/base/common/error.h"
#include <stdbool.h>

/* Approves the addresses of the named nodes, or of all nodes, after a confirmation. Without names and `all`,
 * only lists the addresses that are not approved. */
int node_approve(char *const *names, size_t n_names, bool all, bool yes, struct error *e);

#endif
